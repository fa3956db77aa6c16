package payledger;

import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.databind.node.BooleanNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigInteger;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import payledger.model.CaptureAmountParams;
import payledger.model.LowerParams;
import payledger.model.RefundAmountParams;

/**
 * The parameters of a call. Setting a field to null removes it, unless that would move more money,
 * give more rights or skip a change: the setter then throws. A call copies its parameters when it
 * starts. They are not thread-safe.
 */
public abstract class Params {
  private final ObjectNode fields = Json.object();
  private final String[] required;

  protected Params(String... required) {
    this.required = required;
  }

  /** Returns the protocol's JSON, for example to store a payment for a later retry. */
  @JsonValue
  public final ObjectNode toJson() {
    return checked().deepCopy();
  }

  /** Returns the fields themselves, which the caller must neither change nor keep. */
  final ObjectNode checked() {
    for (String name : required) {
      // Without hold_seconds, for example, a hold would be posted as a payment.
      Omissions.require(getClass().getSimpleName(), fields, name, true);
    }
    if ((this instanceof RefundAmountParams || this instanceof CaptureAmountParams) && !hasAmount()) {
      throw new IllegalArgumentException(getClass().getSimpleName()
          + " needs an amount; for everything, use refundAll or captureAll");
    }
    if (this instanceof LowerParams && !hasAmount()) {
      throw new IllegalArgumentException("LowerParams needs an amount; for everything, use release");
    }
    return fields;
  }

  private boolean hasAmount() {
    return fields.hasNonNull("amount") || fields.hasNonNull("amounts");
  }

  /** Rejects JSON with one of the foreign fields, which only other kinds of payment have. */
  protected final void restore(ObjectNode json, String... foreign) {
    for (String name : foreign) {
      ClientBuilder.check(!json.hasNonNull(name) || json.get(name).equals(BooleanNode.FALSE),
          "the JSON has the field %s, so it is another kind of payment; restore it into the class "
          + "that stored it", name);
    }
    restore(json);
  }

  protected final void restore(ObjectNode json) {
    fields.setAll(json.deepCopy());
  }

  protected final <T> T get(String name, Class<T> type) {
    return Json.read(fields.get(name), type);
  }

  protected final void set(String name, Object value) {
    if (value == null) {
      fields.remove(name);
    } else if (value instanceof String || value instanceof UUID) {
      fields.put(name, value.toString());
    } else {
      fields.set(name, Json.MAPPER.valueToTree(value));
    }
  }

  protected final void setNotNull(String name, Object value) {
    ClientBuilder.check(value != null, Omissions.NULL, "", name);
    set(name, value);
  }

  /** A refund without an amount refunds everything, so null must not remove the field. */
  protected final void setAmount(String name, BigInteger units) {
    set(name, Objects.requireNonNull(units, name).toString());
  }

  protected final void setAmounts(String name, List<BigInteger> units) {
    set(name, units.stream().map(BigInteger::toString).toList());
  }

  @Override
  public final boolean equals(Object other) {
    return other instanceof Params that && fields.equals(that.fields);
  }

  @Override
  public final int hashCode() {
    return fields.hashCode();
  }

  @Override
  public final String toString() {
    return fields.toString();
  }
}
