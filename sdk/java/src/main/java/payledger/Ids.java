package payledger;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.HexFormat;
import java.util.UUID;

/** Creates payment ids and API keys. */
public final class Ids {
  private static final SecureRandom RANDOM = new SecureRandom();

  private Ids() {}

  /** Returns a new payment id, a UUIDv7. Store it before paying, and reuse it for every retry. */
  public static UUID newId() {
    ByteBuffer random = ByteBuffer.wrap(random(10));
    return uuid(System.currentTimeMillis() << 16 | random.getChar(), random.getLong(), 7);
  }

  /**
   * Derives a payment id, a UUIDv5, from a name such as "order:7:1". The namespace is a random UUID
   * that you keep private, because anyone who can guess an id can consume it.
   */
  public static UUID idFrom(UUID namespace, String name) {
    // getBytes would write a question mark, so different names would get one id.
    ClientBuilder.check(UTF_8.newEncoder().canEncode(name), "the name contains a lone surrogate");
    byte[] text = name.getBytes(UTF_8);
    ByteBuffer hash = ByteBuffer.wrap(digest("SHA-1", ByteBuffer.allocate(16 + text.length)
        .putLong(namespace.getMostSignificantBits()).putLong(namespace.getLeastSignificantBits())
        .put(text).array()));
    return uuid(hash.getLong(), hash.getLong(), 5);
  }

  /** Returns a new API key. Give it to its user, and its fingerprint to the ledger. */
  public static String newKey() {
    return "plk1_" + Base64.getUrlEncoder().withoutPadding().encodeToString(random(32));
  }

  /** Returns the fingerprint of a key, which user.create and key.create take. */
  public static String fingerprint(String key) {
    return HexFormat.of().formatHex(digest("SHA-256", key.getBytes(UTF_8)));
  }

  private static UUID uuid(long high, long low, int version) {
    return new UUID(high & ~0xf000L | version << 12, low & -1L >>> 2 | Long.MIN_VALUE);
  }

  private static byte[] random(int count) {
    byte[] bytes = new byte[count];
    RANDOM.nextBytes(bytes);
    return bytes;
  }

  private static byte[] digest(String algorithm, byte[] bytes) {
    try {
      return MessageDigest.getInstance(algorithm).digest(bytes);
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every Java platform has " + algorithm, e);
    }
  }
}
