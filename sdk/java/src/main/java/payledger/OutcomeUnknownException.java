package payledger;

/** The write may have been executed, or may still be. Send it again with the same id. */
public final class OutcomeUnknownException extends LedgerException {
  private static final long serialVersionUID = 1;

  OutcomeUnknownException(String method, LedgerException cause) {
    super("the outcome of " + method + (cause.id() == null ? "" : " " + cause.id())
        + " is unknown; send it again unchanged, never with a new id. Cause: " + cause.getMessage(),
        cause.code(), null, cause.id(), cause);
  }
}
