package checks;

import payledger.Client;
import payledger.Ids;

/** Prints why a client cannot use PAYLEDGER_KEY. A Java program cannot set that variable itself. */
public final class KeyChecks {
  private KeyChecks() {}

  public static void main(String[] arguments) {
    Client.builder().nodes("localhost:1").key("").build().close();
    Client.builder().nodes("localhost:1").key(Ids.newKey()).build().close();
    try {
      Client.builder().nodes("localhost:1").build().close();
    } catch (IllegalArgumentException error) {
      System.out.println(error.getMessage());
    }
  }
}
