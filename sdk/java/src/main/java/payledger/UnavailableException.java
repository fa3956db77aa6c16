package payledger;

import java.util.UUID;
import payledger.model.ErrorData;

/** No final answer arrived, and this call changed nothing. Try later with the same id. */
public final class UnavailableException extends LedgerException {
  private static final long serialVersionUID = 1;

  UnavailableException(String message, String code, ErrorData data, UUID id, Throwable cause) {
    super(message, code, data, id, cause);
  }
}
