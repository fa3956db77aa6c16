package payledger;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;
import java.util.Map;
import payledger.model.ErrorCode;
import payledger.model.ErrorData;
import payledger.model.MandateCreateParams;
import payledger.model.PaymentCreateParams;
import payledger.model.PaymentCreateResult;
import payledger.model.PaymentStatus;
import payledger.model.RuleCreateParams;
import payledger.model.UserCreateParams;

/** What the payment methods add to the protocol, so that omissions and successes are safe. */
final class Wrappers {
  private Wrappers() {}

  /** Warns about an omitted field whose default moves more money or gives more rights. */
  static void checkDefaults(Params params, ObjectNode fields, Engine engine) {
    boolean mandate = params instanceof MandateCreateParams;
    if (params instanceof PaymentCreateParams && !params.hasAmount()
        && (fields.hasNonNull("refund") || fields.hasNonNull("capture"))) {
      engine.warn("payment.create without amount moves all that is left; use "
          + "an amount, refundAll or captureAll");
    }
    if (params instanceof UserCreateParams && !fields.hasNonNull("role")) {
      engine.warn("user.create without role lets the user pay; use an explicit role");
    }
    if (mandate && !fields.hasNonNull("max")) {
      engine.warn("mandate.create without max has no limit; use max and per");
    } else if ((mandate || params instanceof RuleCreateParams) && !fields.hasNonNull("per")) {
      engine.warn((mandate ? "mandate.create" : "rule.create")
          + " without per limits each payment, not their sum; use an explicit per");
    }
    if (mandate && !fields.hasNonNull("credit")) {
      engine.warn("mandate.create without credit allows any payee; use credit, or * for any");
    }
    if (fields.path("approvers").size() > 1 && !fields.hasNonNull("need")) {
      engine.warn("rule.create without need requires only one approval; use an explicit need");
    }
  }

  /** A field that is null, unlike an omitted one, is probably a value that went missing. */
  static void checkNulls(String method, Params params, ObjectNode fields, Engine engine) {
    boolean batch = method.equals("payment.batch");
    Iterable<JsonNode> payments = batch ? fields.path("items") : List.of(fields);
    Api.NULL_EFFECTS.getOrDefault(batch ? "payment.create" : method, Map.of()).forEach((name, effect) -> {
      boolean found = params != null && params.wasNull(name);
      for (JsonNode one : payments) {
        found |= one.path(name).isNull() && (!name.equals("total") || sweeps(one));
      }
      if (found) {
        engine.warn(name + " is null in " + method + ", so " + effect + "; use a value, or omit the field");
      }
    });
    for (JsonNode one : payments) {
      if ((batch || params == null) && (one.hasNonNull("refund") || one.hasNonNull("capture"))
          && (one.has("amount") || one.has("amounts"))
          && !one.hasNonNull("amount") && !one.hasNonNull("amounts")) {
        engine.warn("an item whose amount is null refunds or captures everything; use a number, "
            + "or omit the field");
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

  /** Compact results would not show a hold that has ended. */
  static ObjectNode withStatuses(ObjectNode batch) {
    for (JsonNode item : batch.path("items")) {
      if (item.hasNonNull("hold_seconds") && batch.path("results").asText().equals("refused")) {
        return Json.object().<ObjectNode>setAll(batch).put("results", "all");
      }
    }
    return batch;
  }

  static void check(Api.Mode mode, PaymentCreateResult paid, Engine engine) {
    String status = paid.status();
    boolean reserves = mode == Api.Mode.HELD || mode == Api.Mode.RAISED;
    if (mode == Api.Mode.POSTED && !PaymentStatus.POSTED.equals(status)
        || reserves && PaymentStatus.PENDING.equals(status)) {
      throw new PendingException(paid);
    } else if (mode == Api.Mode.HELD) {
      requireHeld(paid, status);
    } else if (mode == Api.Mode.WARNS && !PaymentStatus.HELD.equals(status)) {
      engine.warn("hold returned a hold that is " + status + ", so nothing is reserved; use reserve");
    }
  }

  static void requireHeld(PaymentCreateResult paid, String status) {
    if (!PaymentStatus.HELD.equals(status)) {
      ObjectNode data = Json.object()
          .put("code", ErrorCode.HOLD_ENDED).put("recorded", true).put("status", status);
      throw new RefusedException("the hold is already " + status + ", so nothing is reserved",
          ErrorCode.HOLD_ENDED, Json.read(data, ErrorData.class), paid.id(), null);
    }
  }

  /** Adds the members that a node sends only in place of a batch's results. */
  static JsonNode tallied(JsonNode result) {
    if (result instanceof ObjectNode batch && batch.get("results") instanceof ArrayNode items) {
      ArrayNode refused = batch.putArray("refused");
      int posted = 0;
      int replayed = 0;
      for (int i = 0; i < items.size(); i++) {
        JsonNode paid = items.get(i).path("result");
        if (items.get(i).has("error")) {
          refused.addObject().put("index", i).set("error", items.get(i).get("error"));
        } else if (paid.path("status").asText().equals(PaymentStatus.PENDING)) {
          batch.withArray("pending").add(i);
        } else {
          posted++;
          replayed += paid.path("replayed").asBoolean() ? 1 : 0;
        }
      }
      batch.put("posted", posted).put("replayed", replayed);
    }
    return result;
  }
}
