package payledger;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import payledger.model.BatchMode;
import payledger.model.ErrorCode;
import payledger.model.ErrorData;
import payledger.model.RpcError;

/** One call of the application: its deadline, its doubt, and how it ends. Engine guards it. */
final class Call {
  private static final int PARAMS_BYTES_MAX = (4 << 20) - 256; // a message, less its envelope
  private static final int FOLLOW_UP_LEGS = 64; // the most legs that the ledger can fill in
  private static final int WAKES = 2; // the threads that a woken thread wakes

  final String method;
  final byte[] params; // serialised once, for all attempts
  final UUID id;
  final int legs;
  final boolean write;
  final boolean unrepeatable; // a second execution could undo another caller's later change
  final boolean atomic;
  final boolean poll;
  final boolean warns; // a provisional result gets a warning
  final long started = System.nanoTime();
  final long timeoutMs;
  final CompletableFuture<JsonNode> done = new CompletableFuture<>();
  /** Callers wait for this. A flight completes it without the lock, which they need next. */
  final CompletableFuture<Void> released = new CompletableFuture<>();
  volatile Future<?> timer; // of the next Engine.tend
  volatile boolean collected; // its caller or its callback has taken the outcome
  Runnable callback; // completes the future of an asynchronous call
  boolean follows; // it belongs to a follow loop, so close() ends it
  boolean blocks; // a thread waits for it, and calls Engine.resume afterwards
  AtomicInteger waking; // the Lane.waking in which that thread counts, if any
  boolean once; // it fails after the first attempt
  boolean doubt; // an attempt may have been executed; this is never reset
  RpcError last; // the retryable error of the latest attempt
  Runnable onEnd = () -> {};
  Flight flight; // null while the call is queued

  Call(String method, ObjectNode given, Duration timeout) {
    ObjectNode fields = Omissions.checked(method, given);
    this.method = method;
    warns = fields.path("final").asBoolean(true);
    params = Json.write(fields);
    if (params.length > PARAMS_BYTES_MAX) {
      throw new IllegalArgumentException(
          method + " has " + params.length + " bytes of parameters; the limit is 4 MiB");
    }
    boolean aboutPayment = switch (method) {
      case "payment.create", "payment.approve", "payment.reject" -> true;
      default -> method.equals("payment.get") && fields.hasNonNull("id");
    };
    try {
      id = aboutPayment ? UUID.fromString(fields.path("id").asText()) : null;
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("id must be a UUID: create one with Ids.newId()", e);
    }
    legs = fields.hasNonNull("refund") || fields.hasNonNull("capture")
        || fields.hasNonNull("release") || fields.hasNonNull("raise")
        || fields.hasNonNull("lower") || fields.path("use_expiring").asBoolean()
        ? FOLLOW_UP_LEGS : Math.max(1, fields.path("legs").size());
    write = !Api.READS.contains(method);
    unrepeatable = Api.UPDATES.contains(method) && !fields.hasNonNull("if_seq");
    atomic = fields.path("mode").asText().equals(BatchMode.ATOMIC);
    poll = method.equals("event.list") && fields.path("wait").asBoolean();
    timeoutMs = TimeUnit.MILLISECONDS.convert(timeout);
  }

  boolean ended() {
    return done.isDone();
  }

  void end(JsonNode result, LedgerException error) {
    if (error == null ? done.complete(result) : done.completeExceptionally(error)) {
      onEnd.run();
      if (flight != null && flight.thread == Thread.currentThread()) {
        flight.settled.add(this);
      } else {
        released.complete(null);
      }
    }
  }

  /** Stops the timer of a call that has ended. Returns true the first time. */
  synchronized boolean collect() {
    boolean first = !collected;
    collected = true;
    if (timer != null) {
      Threads.cancel(timer);
    }
    return first;
  }

  /** Runs the call, and blocks until it has ended. Engine.resume must follow. */
  void await(Engine engine) {
    try {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      blocks = true;
      Threads.await(engine.start(this).latch());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      engine.abort(this, "aborted", "the thread was interrupted");
    }
    released.complete(null); // after an abort, no flight may rely on this thread to wake others
    for (int i = 0; flight != null && i < WAKES; i++) {
      flight.release();
    }
  }

  /** Blocks until another thread's call has ended, even if this thread is interrupted. */
  void awaitEnd() {
    boolean interrupted = false;
    for (CountDownLatch latch = latch(); !ended(); ) {
      try {
        latch.await();
      } catch (InterruptedException e) {
        interrupted = true;
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private CountDownLatch latch() {
    CountDownLatch latch = new CountDownLatch(1);
    released.thenRun(latch::countDown);
    return latch;
  }

  long remainingMs() {
    return timeoutMs - TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - started);
  }

  void suspect() {
    doubt = write;
  }

  static long retryAfterMs(RpcError error) {
    return error.data().retryAfterMs() == null ? 0 : error.data().retryAfterMs();
  }

  /** Handles a reply. The call stays open if it is to be sent again. */
  void deliver(JsonNode result, RpcError error) {
    last = null;
    if (error == null) {
      end(result, null);
      return;
    }
    ErrorData data = error.data();
    if (data.recorded() == null) {
      suspect();
    }
    if (data.retryable()) {
      last = error;
      if (retryAfterMs(error) > remainingMs()) {
        fail(unavailable("unreachable", error.message() + "; the node asks for a wait of "
            + retryAfterMs(error) + " ms, which exceeds the deadline", null));
      }
    } else if (Boolean.TRUE.equals(data.recorded())
        || data.code().equals(ErrorCode.IDEMPOTENCY_MISMATCH)) {
      end(null, new RefusedException(error.message(), data.code(), data, id, null));
    } else if (data.code().equals(ErrorCode.LOGIN_REQUIRED)) {
      fail(new RefusedException("an API key is required: set PAYLEDGER_KEY, or use Client.withKey",
          data.code(), data, id, null));
    } else {
      fail(new RefusedException(error.message(), data.code(), data, id, null));
    }
  }

  UnavailableException unavailable(String code, String reason, Throwable cause) {
    ErrorData data = code.equals("unreachable") && last != null ? last.data() : null;
    return new UnavailableException(
        method + " failed: " + reason, data == null ? code : data.code(), data, id, cause);
  }

  /** The error of a call whose result cannot be passed on. */
  LedgerException undecoded(Throwable cause) {
    LedgerException failed = unavailable("unreachable", "cannot decode the result", cause);
    return write ? new OutcomeUnknownException(this, failed) : failed;
  }

  /** Ends the call with an error that says nothing about its earlier attempts. */
  void fail(LedgerException error) {
    end(null, doubt ? new OutcomeUnknownException(this, error) : error);
  }
}
