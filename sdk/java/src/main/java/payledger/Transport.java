package payledger;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.security.cert.CertificateException;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import javax.net.ssl.SSLContext;

/** Sends one request and returns one reply. It follows no redirect, and never retries. */
final class Transport {
  private static final int REPLY_BYTES_MAX = 16 << 20;
  private static final long IDLE_MS = 30_000;
  private static final long GENERATION_MS_MIN = 250; // so that many errors cause few handshakes

  private final String key;
  final SSLContext tls;
  private Connections current; // null until the next request
  private Future<?> idleTimer;
  private long usedAtMs;
  private long renewableAtMs = nowMs();
  private boolean closed;

  /** An attempt that ended without a usable reply. Permanent: the node would fail so again. */
  record Failure(String text, boolean permanent, Throwable cause) {
    Failure(String text) {
      this(text, false, null);
    }
  }

  /** One HTTP request. The JDK asks for its body only after the connect and the TLS handshake. */
  static final class Attempt implements HttpRequest.BodyPublisher {
    private final AtomicReference<Boolean> sent = new AtomicReference<>(); // null: not decided
    private Connections connections; // Transport guards it
    final long id;
    final long turn;
    final URI node;
    long floor; // the seq that this read must include after a move
    byte[] body;
    JsonNode reply;

    Attempt(long id, long turn, URI node) {
      this.id = id;
      this.turn = turn;
      this.node = node;
    }

    /** Stops a request that has not left yet from leaving, and returns whether it has left. */
    boolean seal() {
      sent.compareAndSet(null, false);
      return sent.get();
    }

    String silence() {
      return seal() ? "no reply" : "no connection";
    }

    @Override
    public long contentLength() {
      return body.length;
    }

    @Override
    public void subscribe(Flow.Subscriber<? super ByteBuffer> subscriber) {
      sent.compareAndSet(null, true);
      HttpRequest.BodyPublishers.ofByteArray(sent.get() ? body : new byte[0]).subscribe(subscriber);
    }
  }

  Transport(String key, SSLContext tls) {
    this.key = key;
    this.tls = tls;
    open(); // the first one loads many classes, which should not count against an attempt
  }

  synchronized void close() {
    closed = true;
    retire();
  }

  /** Stops using the connections of a failed attempt. Requests in flight on them go on. */
  synchronized void renew(Attempt failed) {
    if (failed.connections == current && nowMs() >= renewableAtMs) {
      renewableAtMs = nowMs() + GENERATION_MS_MIN;
      retire();
    }
  }

  private static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  private synchronized void open() {
    usedAtMs = nowMs();
    if (current == null) {
      current = new Connections(tls);
      retireWhenIdle(current);
    }
  }

  private void retire() {
    if (current != null) {
      Connections retired = current;
      current = null; // first, so that an Error cannot leave closed connections in use
      Threads.cancel(idleTimer);
      retired.release();
    }
  }

  private synchronized void retireWhenIdle(Connections watched) {
    long leftMs = usedAtMs + IDLE_MS - nowMs();
    if (watched == current && leftMs > 0) {
      idleTimer = Threads.after(leftMs, () -> retireWhenIdle(watched));
    } else if (watched == current) {
      retire();
    }
  }

  private synchronized Connections acquire(Attempt attempt) throws IOException {
    if (closed) {
      throw new IOException("the client is closed");
    }
    open();
    attempt.connections = current;
    return current.acquire();
  }

  /** Sets the attempt's reply and returns null, or returns the failure. */
  Failure send(Attempt attempt) throws InterruptedException {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    Connections connections = null;
    int status;
    try {
      HttpRequest.Builder request =
          HttpRequest.newBuilder(attempt.node).header("Content-Type", "application/json");
      if (!key.isEmpty()) {
        request.header("Authorization", "Bearer " + key);
      }
      connections = acquire(attempt);
      status = connections.http.send(request.POST(attempt).build(),
          HttpResponse.BodyHandlers.ofByteArrayConsumer(part -> part
              .filter(bytes -> body.size() < REPLY_BYTES_MAX).ifPresent(body::writeBytes)))
          .statusCode();
    } catch (IOException | RuntimeException e) {
      return networkFailure(e);
    } finally {
      if (connections != null) {
        connections.release();
      }
    }
    try {
      JsonNode reply = Json.parse(body.toByteArray());
      JsonNode id = reply.path("id");
      if (isReply(reply) && (id.asLong() == attempt.id || id.isNull() && reply.has("error"))) {
        attempt.reply = reply;
        return null;
      }
    } catch (IOException | RuntimeException notJson) {
      // It is reported as a page, below.
    }
    String page = body.toString(UTF_8);
    boolean rejected = status >= 300 && status < 500;
    // This is how a node rejects a request without reading it. A status alone proves nothing,
    // because a proxy can turn the 502 after an executed request into any other status.
    if (rejected && page.matches("(?s)this (Host header|origin) is not allowed.*")) {
      attempt.sent.set(false);
    }
    page = status == 200 || page.isBlank() ? "not a JSON-RPC reply" : clean(page);
    return new Failure("HTTP %d: %.200s".formatted(status, page),
        rejected && status != 408 && status != 429, null);
  }

  /** Whether a value has a result, or an error that says what became of the request. */
  static boolean isReply(JsonNode value) {
    return value.has("error") ? value.path("error").path("data").path("code").isTextual()
        : value.path("result").isObject();
  }

  /** A proxy's response may quote the request's headers. */
  private static String clean(String text) {
    return text.replaceAll("plk1_[\\w-]*", "[key]").replaceAll("[\\s\\p{Cc}]+", " ").strip();
  }

  private static Failure networkFailure(Exception error) {
    String text = clean(error.toString());
    for (Throwable cause = error; cause != null; cause = cause.getCause()) {
      if (cause instanceof CertificateException) {
        return new Failure("certificate rejected: " + cause.getMessage()
            + "; check the CA and the host name", true, error);
      } else if (cause.toString().contains("plaintext connection")) {
        return new Failure("the node does not use TLS; use http, without a CA", true, error);
      } else if (error instanceof ConnectException) {
        text = cause.toString().contains("Unresolved") ? "unknown host" : "cannot connect";
      }
    }
    return new Failure(text, false, text.contains("[key]") ? null : error);
  }
}
