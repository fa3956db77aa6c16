package payledger;

import java.util.UUID;

/** The write may have been executed, or may still be. Send a payment again with the same id. */
public final class OutcomeUnknownException extends LedgerException {
  private static final long serialVersionUID = 1;

  OutcomeUnknownException(Call call, LedgerException cause) {
    this(call.method, cause.id(), call.unrepeatable, cause);
  }

  OutcomeUnknownException(String method, UUID id, boolean unrepeatable, LedgerException cause) {
    super("the outcome of " + method + (id == null ? "" : " " + id) + " is unknown; "
        + (unrepeatable
            ? "read the current state before you send it again, or pass if_seq to an update"
            : "send it again unchanged, never with a new id")
        + ". Cause: " + cause.getMessage(), cause.code(), null, id, cause);
  }
}
