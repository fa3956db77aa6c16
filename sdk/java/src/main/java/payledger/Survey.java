package payledger;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import javax.net.ssl.SSLContext;

/** Measures all nodes with requests for /readyz, on connections that no call uses. */
final class Survey {
  static final long LIMIT_MS = 1_500;
  private static final int SAMPLES = 5; // on one connection; the fastest counts

  /** What one address has answered. */
  static final class Reading {
    volatile double tripMs = Double.POSITIVE_INFINITY; // infinite unless the node is ready
    volatile boolean leads;
    volatile boolean opaque; // it does not say which node it is
    final Set<String> names = ConcurrentHashMap.newKeySet();

    boolean ready() {
      return Double.isFinite(tripMs);
    }
  }

  private final CompletableFuture<Void> ended = new CompletableFuture<>();

  /** Blocks until all nodes have answered, the time is up, or {@link #stop} is called. */
  List<Reading> run(List<URI> nodes, SSLContext tls, long limitMs) {
    List<Reading> readings = nodes.stream().map(node -> new Reading()).toList();
    Connections connections = new Connections(tls);
    try {
      var timer = Threads.after(limitMs, this::stop);
      CompletableFuture<?>[] probes = new CompletableFuture<?>[nodes.size()];
      for (int i = 0; i < probes.length; i++) {
        HttpRequest request = HttpRequest.newBuilder(nodes.get(i).resolve("readyz")).build();
        Reading reading = readings.get(i);
        probes[i] = CompletableFuture.runAsync(
            () -> probe(connections, request, reading), task -> start(Threads.daemon(task)));
      }
      CompletableFuture.allOf(probes).whenComplete((result, error) -> stop());
      ended.join();
      timer.cancel(false);
    } finally {
      stop();
      connections.release();
    }
    return readings;
  }

  synchronized void stop() {
    ended.complete(null);
  }

  private void start(Thread thread) {
    thread.start();
    ended.thenRun(thread::interrupt);
  }

  private void probe(Connections connections, HttpRequest request, Reading reading) {
    try {
      for (int i = 0; i < SAMPLES && (i == 0 || reading.ready()) && !ended.isDone(); i++) {
        long begin = System.nanoTime();
        connections.http.send(request, head -> {
          note(reading, (System.nanoTime() - begin) / 1e6, head);
          return HttpResponse.BodySubscribers.discarding();
        });
      }
    } catch (IOException | InterruptedException e) {
      // The samples so far count.
    }
  }

  private synchronized void note(Reading reading, double tripMs, HttpResponse.ResponseInfo head) {
    String role = head.headers().firstValue("Payledger-Role").orElse("");
    if (ended.isDone()) {
      return;
    }
    if (head.statusCode() != 200 || role.isEmpty()) {
      reading.tripMs = Double.POSITIVE_INFINITY;
      reading.opaque = head.statusCode() != 503;
    } else {
      reading.tripMs = Math.min(reading.tripMs, tripMs);
      reading.leads = role.equals("leader");
      reading.names.add(head.headers().firstValue("Payledger-Node").orElse(""));
    }
  }
}
