package payledger;

import java.math.BigDecimal;
import java.math.BigInteger;

/** Converts between decimals and minor units, and never rounds. */
public final class Amounts {
  private static final int SCALE_MAX = 18;

  private Amounts() {}

  /** Converts text to minor units: {@code parse("19.99", 2)} is 1999. */
  public static BigInteger parse(String text, int scale) {
    if (!text.matches("-?[0-9]+(\\.[0-9]+)?")) {
      throw new IllegalArgumentException('"' + text + "\" is not a decimal amount such as 19.99");
    }
    BigDecimal decimal = new BigDecimal(text);
    if (decimal.scale() > checked(scale)) {
      throw new IllegalArgumentException(text + " has more than " + scale + " decimals");
    }
    return decimal.setScale(scale).unscaledValue();
  }

  /** Converts minor units to text: 1999 with scale 2 is "19.99". */
  public static String format(BigInteger units, int scale) {
    return new BigDecimal(units, checked(scale)).toPlainString();
  }

  private static int checked(int scale) {
    if (scale < 0 || scale > SCALE_MAX) {
      throw new IllegalArgumentException("scale must be from 0 to " + SCALE_MAX + ", not " + scale);
    }
    return scale;
  }
}
