package payledger;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import payledger.model.ErrorCode;
import payledger.model.ErrorData;
import payledger.model.PaymentCreateResult;
import payledger.model.PaymentStatus;

/** What the payment methods add to the protocol's results, so that success can be relied on. */
final class Wrappers {
  private Wrappers() {}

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
