package payledger;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import payledger.model.ErrorCode;
import payledger.model.ErrorData;
import payledger.model.PaymentCreateResult;
import payledger.model.PaymentKind;
import payledger.model.PaymentStatus;
import payledger.model.RpcError;

/** What the payment methods add to the protocol, so that a success means what it says. */
final class Wrappers {
  private static final int REFUSED_CLASS = -32010; // the JSON-RPC code of a refused payment

  private Wrappers() {}

  /** Compact results would not show a hold that has ended. */
  static ObjectNode withStatuses(ObjectNode batch) {
    for (JsonNode item : batch.path("items")) {
      if (item.hasNonNull("hold_seconds") && batch.path("results").asText().equals("refused")) {
        return Json.object().<ObjectNode>setAll(batch).put("results", "all");
      }
    }
    return batch;
  }

  static void check(Api.Mode mode, PaymentCreateResult paid) {
    String status = paid.status();
    boolean reserves = mode == Api.Mode.HELD || mode == Api.Mode.RAISED;
    if (mode == Api.Mode.POSTED && !PaymentStatus.POSTED.equals(status)
        || reserves && PaymentStatus.PENDING.equals(status)) {
      throw new PendingException(paid);
    } else if (mode == Api.Mode.HELD) {
      requireHeld(paid, status);
    }
  }

  private static ObjectNode holdEnded(String status) {
    ObjectNode error = Json.object().put("code", REFUSED_CLASS)
        .put("message", "the hold is already " + status + ", so nothing is reserved");
    error.putObject("data")
        .put("code", ErrorCode.HOLD_ENDED).put("recorded", true).put("status", status);
    return error;
  }

  static void requireHeld(PaymentCreateResult paid, String status) {
    if (!PaymentStatus.HELD.equals(status)) {
      RpcError error = Json.read(holdEnded(status), RpcError.class);
      throw new RefusedException(
          error.message(), ErrorCode.HOLD_ENDED, error.data(), paid.id(), null);
    }
  }

  /** Fails if a rule or mandate was created earlier, and no longer applies. */
  static void requireActive(String method, JsonNode result) {
    if (result.path("ended").asBoolean() && method.matches("(mandate|rule)\\.create")) {
      throw new RefusedException(
          result.path("id").asText() + " has ended, and ids cannot be reused: choose a new id",
          "ended", Json.read(Json.object().put("recorded", true), ErrorData.class), null, null);
    }
  }

  /** Adds the members that a node sends only in place of a batch's results. */
  static JsonNode tallied(JsonNode result, boolean atomic) {
    if (result instanceof ObjectNode batch && batch.get("results") instanceof ArrayNode items) {
      ArrayNode refused = batch.putArray("refused");
      int posted = 0;
      int replayed = 0;
      for (int i = 0; i < items.size(); i++) {
        JsonNode paid = items.get(i).path("result");
        String status = paid.path("status").asText();
        if (items.get(i).has("error")) {
          refused.addObject().put("index", i).set("error", items.get(i).get("error"));
        } else if (status.equals(PaymentStatus.PENDING)) {
          batch.withArray("pending").add(i);
        } else if (!atomic // a refusal would say that the batch's other items were not paid
            && paid.path("kind").asText().equals(PaymentKind.HOLD)
            && !status.equals(PaymentStatus.HELD)) {
          refused.addObject().put("index", i).set("error", holdEnded(status));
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
