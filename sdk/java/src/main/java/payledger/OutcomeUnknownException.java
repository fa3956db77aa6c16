package payledger;

import java.util.UUID;

/** The write may have been executed, or may still be. Send it again with the same id. */
public final class OutcomeUnknownException extends LedgerException {
  private static final long serialVersionUID = 1;

  OutcomeUnknownException(String method, LedgerException cause) {
    this(method, cause.id(), cause);
  }

  OutcomeUnknownException(String method, UUID id, LedgerException cause) {
    super("the outcome of " + method + (id == null ? "" : " " + id)
        + " is unknown; send it again unchanged, never with a new id. Cause: " + cause.getMessage(),
        cause.code(), null, id, cause);
  }
}
