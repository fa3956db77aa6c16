package payledger;

import java.util.UUID;
import payledger.model.ErrorData;

/** A failure that the ledger or the network causes. The subclass says what to do next. */
public abstract sealed class LedgerException extends RuntimeException
    permits RefusedException, UnavailableException, OutcomeUnknownException, PendingException {
  private static final long serialVersionUID = 1;

  private final String code;
  private final transient ErrorData data;
  private final UUID id;

  LedgerException(String message, String code, ErrorData data, UUID id, Throwable cause) {
    super(message != null && message.contains("(" + code + ")")
        ? message : message + " (" + code + ")", cause);
    this.code = code;
    this.data = data;
    this.id = id;
  }

  /** The protocol's error code, or "unreachable", "closed", "aborted" or "pending". */
  public String code() {
    return code;
  }

  /** The protocol's error data. Its members are null if no node gave this answer. */
  public ErrorData data() {
    return data != null ? data : Json.read(Json.object(), ErrorData.class);
  }

  /** The id of the payment, or null if the call was not about one. */
  public UUID id() {
    return id;
  }
}
