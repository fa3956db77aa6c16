package payledger;

import java.util.UUID;
import payledger.model.ErrorData;

/** A final answer. {@code data().recorded()} says whether the id is consumed. */
public final class RefusedException extends LedgerException {
  private static final long serialVersionUID = 1;

  RefusedException(String message, String code, ErrorData data, UUID id, Throwable cause) {
    super(message, code, data, id, cause);
  }
}
