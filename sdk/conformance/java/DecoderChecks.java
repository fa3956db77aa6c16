package payledger;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import payledger.model.PaymentCreateResult;

/** Compares the generated decoders with Jackson and the JDK. */
public final class DecoderChecks {
  private static final String RESULT = """
      {"id": "01900000-0000-7000-8000-000000000001", "status": "posted", "time": "%s", "term": 1,
       "seq": 9223372036854775807, "replayed": true, "keep": null, "ends_at": null, "newer": [{}],
       "approvals": null, "legs": [{"amount": 3, "debit_entry": 12}, null],
       "balances": [{"account": "shop", "posted": "-5192296858534827628530496329220095"}]}""";

  private DecoderChecks() {}

  public static void run() throws IOException {
    for (String second : List.of("05.000000006", "05.999999999", "06.100000000", "06.1", "06")) {
      String time = "2026-01-02T03:04:" + second + "Z";
      JsonNode json = Json.parse(RESULT.formatted(time).getBytes(UTF_8));
      PaymentCreateResult result = Json.read(json, PaymentCreateResult.class);
      if (!result.equals(Json.bind(json, PaymentCreateResult.class))
          || !result.time().equals(Instant.parse(time))) {
        throw new AssertionError(json + " was read as " + result);
      }
    }
    rejects("{\"legs\": [{\"amount\": 19.99}]}");
    rejects("{\"status\": \"posted\"}, \"status\": \"pending\"}");
    rejects("{} {}");
  }

  private static void rejects(String text) {
    try {
      Object result = Json.read(Json.parse(text.getBytes(UTF_8)), PaymentCreateResult.class);
      throw new AssertionError(text + " was read as " + result);
    } catch (IOException | IllegalArgumentException expected) {
      // The client treats both as a reply that it cannot use.
    }
  }
}
