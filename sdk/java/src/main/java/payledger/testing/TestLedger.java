package payledger.testing;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import payledger.Client;

/** A real, empty ledger for tests. Its node exits with the JVM at the latest. */
public record TestLedger(Client client, String url, Process node) implements AutoCloseable {
  private static final int START_SECONDS_MAX = 30;

  /** Runs "payledgerd dev" on a free port. The program is PAYLEDGERD, or is found on PATH. */
  public static TestLedger start() throws IOException {
    return start(System.getenv().getOrDefault("PAYLEDGERD", "payledgerd"));
  }

  /** Like {@link #start()}, with the path of the program. */
  public static TestLedger start(String program) throws IOException {
    Process node;
    try {
      node = new ProcessBuilder(program, "dev", "--exit-with-stdin").start();
    } catch (IOException e) {
      throw new IOException(e.getMessage() + ". Install payledger, or set PAYLEDGERD", e);
    }
    var ready = new CompletableFuture<String>().orTimeout(START_SECONDS_MAX, TimeUnit.SECONDS);
    ready.exceptionally(late -> String.valueOf(node.toHandle().destroyForcibly()));
    String line = node.inputReader().readLine();
    if (!ready.complete(line) || line == null) {
      throw new IOException(program + " dev exited at start, or was not ready in time: "
          + String.join("\n", node.errorReader().lines().toList()));
    }
    node.getErrorStream().close();
    String url = new ObjectMapper().readTree(line).path("url").asText();
    return new TestLedger(Client.builder().nodes(url).key("").build(), url, node);
  }

  /** Closes the client, stops the node, and waits until its data is removed. */
  @Override
  public void close() {
    client.close();
    node.toHandle().destroy();
    node.onExit().join();
  }
}
