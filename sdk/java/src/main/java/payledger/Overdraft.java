package payledger;

import java.math.BigInteger;
import java.util.Optional;

/** How far a balance may fall below zero. An empty limit means that there is none. */
public record Overdraft(Optional<BigInteger> limit) {
  public static final Overdraft UNLIMITED = new Overdraft(Optional.empty());

  /** An overdraft of so many minor units. */
  public static Overdraft of(long units) {
    return new Overdraft(Optional.of(BigInteger.valueOf(units)));
  }

  static Overdraft parse(String text) {
    return text.equals("unlimited") ? UNLIMITED : new Overdraft(Optional.of(new BigInteger(text)));
  }

  @Override
  public String toString() {
    return limit.map(BigInteger::toString).orElse("unlimited");
  }
}
