package payledger;

import static payledger.ClientBuilder.check;

import java.math.BigDecimal;
import java.math.BigInteger;

/** Converts between decimals and minor units, and never rounds. */
public final class Amounts {
  private static final int SCALE_MAX = 18;

  private Amounts() {}

  /** Converts text to minor units: {@code parse("19.99", 2)} is 1999. */
  public static BigInteger parse(String text, int scale) {
    check(text.matches("-?[0-9]+(\\.[0-9]+)?"),
        "\"%s\" is not a decimal amount such as 19.99", text);
    BigDecimal decimal = new BigDecimal(text);
    check(decimal.scale() <= checked(scale), "%s has more than %s decimals", text, scale);
    return decimal.setScale(scale).unscaledValue();
  }

  /** Converts minor units to text: 1999 with scale 2 is "19.99". */
  public static String format(BigInteger units, int scale) {
    return new BigDecimal(units, checked(scale)).toPlainString();
  }

  private static int checked(int scale) {
    check(scale >= 0 && scale <= SCALE_MAX, "scale must be from 0 to %s, not %s", SCALE_MAX, scale);
    return scale;
  }
}
