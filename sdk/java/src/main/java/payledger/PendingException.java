package payledger;

import payledger.model.PaymentCreateResult;

/** The payment waits for approval, and is not paid. Follow the events, or send it again later. */
public final class PendingException extends LedgerException {
  private static final long serialVersionUID = 1;

  private final transient PaymentCreateResult result;

  PendingException(PaymentCreateResult result) {
    super("payment " + result.id() + " is " + result.status() + ", not posted: it needs approval",
        "pending", null, result.id(), null);
    this.result = result;
  }

  /** The pending payment. */
  public PaymentCreateResult result() {
    return result;
  }
}
