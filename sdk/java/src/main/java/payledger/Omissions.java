package payledger;

import static payledger.ClientBuilder.check;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;

/**
 * Rejects a missing value before anything is sent, wherever it would move more money or leave more
 * rights. Nodes before 0.7.0 accept all of these requests, so the library cannot rely on them.
 */
final class Omissions {
  static final String NULL = "%s%s must not be null: pass a value, or omit the field";
  private static final List<String> NESTED = List.of("items", "legs", "conditions");

  private Omissions() {}

  /** Returns the fields to send, or throws IllegalArgumentException. It changes nothing. */
  static ObjectNode checked(String method, ObjectNode fields) {
    checkNulls(method, fields, "");
    boolean mandate = method.equals("mandate.create");
    if (mandate && fields.path("max").asText().equals("unlimited")) {
      return fields.deepCopy().without("max");
    }
    boolean limits = mandate || method.equals("rule.create");
    require(method, fields, "role", method.equals("user.create"));
    require(method, fields, "max", limits);
    require(method, fields, "per", limits);
    require(method, fields, "need", limits && fields.path("approvers").size() > 1);
    return fields;
  }

  static void require(String subject, ObjectNode fields, String name, boolean applies) {
    if (applies && !fields.hasNonNull(name)) {
      String advice = Api.ADVICE.containsKey(name) ? ": " + Api.ADVICE.get(name) : "";
      throw new IllegalArgumentException(subject + " needs the field " + name + advice);
    }
  }

  private static void checkNulls(String owner, JsonNode fields, String path) {
    List<String> names = new ArrayList<>(Api.NOT_NULL.getOrDefault(owner, List.of()));
    if (fields.hasNonNull("refund") || fields.hasNonNull("capture")) {
      names.addAll(List.of("amount", "amounts"));
    }
    if (fields.has("total") && sweeps(fields)) {
      names.add("total");
    }
    for (String name : names) {
      check(!fields.path(name).isNull(), NULL, path, name);
    }
    for (String name : NESTED) {
      for (int i = 0; i < fields.path(name).size(); i++) {
        checkNulls(name, fields.path(name).path(i), path + name + "[" + i + "].");
      }
    }
  }

  private static boolean sweeps(JsonNode payment) {
    boolean found = payment.path("up_to").asBoolean();
    for (JsonNode leg : payment.path("legs")) {
      found |= leg.path("up_to").asBoolean();
    }
    return found;
  }
}
