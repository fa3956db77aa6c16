package payledger;

import static payledger.ClientBuilder.check;

import java.math.BigDecimal;
import java.math.BigInteger;

/** Converts between decimals and minor units, and never rounds. */
public final class Amounts {
  private static final int SCALE_MAX = 18;
  private static final int EXPONENT_MAX = 38; // no balance has more digits

  private Amounts() {}

  /** Converts text to minor units: {@code parse("19.99", 2)} is 1999. */
  public static BigInteger parse(String text, int scale) {
    check(text.matches("-?[0-9]+(\\.[0-9]+)?"),
        "\"%s\" is not a decimal amount such as 19.99", text);
    return fromDecimal(new BigDecimal(text), scale);
  }

  /** Converts major units to minor units: 19.99 and 19.9900 with scale 2 are 1999. */
  public static BigInteger fromDecimal(BigDecimal decimal, int scale) {
    check(decimal.scale() >= -EXPONENT_MAX, "%s is too large for an amount", decimal);
    BigDecimal shortest = decimal.stripTrailingZeros();
    check(shortest.scale() <= checked(scale), "%s has more than %s decimals", decimal, scale);
    return shortest.setScale(scale).unscaledValue();
  }

  /** Converts minor units to major units: 1999 with scale 2 is 19.99. */
  public static BigDecimal toDecimal(BigInteger units, int scale) {
    return new BigDecimal(units, checked(scale));
  }

  /** Converts minor units to text: 1999 with scale 2 is "19.99". */
  public static String format(BigInteger units, int scale) {
    return toDecimal(units, scale).toPlainString();
  }

  private static int checked(int scale) {
    check(scale >= 0 && scale <= SCALE_MAX, "scale must be from 0 to %s, not %s", SCALE_MAX, scale);
    return scale;
  }
}
