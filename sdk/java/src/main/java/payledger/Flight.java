package payledger;

import static java.nio.charset.StandardCharsets.UTF_8;
import static payledger.ClientBuilder.check;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.net.URI;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ThreadLocalRandom;
import payledger.Transport.Attempt;
import payledger.Transport.Failure;
import payledger.model.ErrorCode;
import payledger.model.RpcError;

/** Retries one call, or several coalesced payments, on a thread of its own until all have ended. */
final class Flight {
  private static final int ACCESS_CLASS = -32013; // errors about keys and permissions
  private static final int UNAVAILABLE_CLASS = -32014;
  private static final long ATTEMPT_MS = 2_000;
  private static final long ATTEMPT_MS_MAX = 64_000;
  private static final long POLL_MS = 10_000;
  private static final long BACKOFF_MS = 50;
  private static final long BACKOFF_MS_MAX = 1_000;

  final Thread thread = Thread.currentThread();
  final Queue<Call> settled = new ConcurrentLinkedQueue<>(); // ended here, and not yet released
  private final Engine engine;
  private final Lane lane;
  private final List<Call> calls;
  private final Set<URI> hopeless = new HashSet<>();
  private Attempt attempt; // the request in flight, if any
  private long attemptMs = ATTEMPT_MS;
  private long backoffMs = BACKOFF_MS;
  private int attempts;
  private int counted; // its share of the attempts that Steering counts
  private int lost; // attempts in a row without a reply

  Flight(Engine engine, Lane lane, List<Call> calls) {
    this.engine = engine;
    this.lane = lane;
    this.calls = new ArrayList<>(calls);
    calls.forEach(call -> call.flight = this);
  }

  /** Ends a call's part in its flight. The request goes on while another call waits for it. */
  static void leave(Call call, boolean timedOut) {
    Flight flight = call.flight;
    if (flight == null) {
      return;
    }
    boolean shared = flight.calls.stream().anyMatch(other -> other != call && !other.ended());
    Attempt attempt = flight.attempt;
    if (attempt != null && (shared || attempt.seal())) {
      call.suspect();
    }
    if (!shared) {
      // Without this, a client whose deadlines are short would never leave a stalled node.
      if (attempt != null && timedOut) {
        flight.engine.blame(attempt, new Failure(attempt.silence() + " before the deadline"));
      }
      flight.thread.interrupt();
    }
  }

  /** An error on this thread, such as a lack of memory, counts as an attempt without a reply. */
  void run() {
    for (Throwable error = null; ; ) {
      try {
        retry(error);
        return;
      } catch (InterruptedException e) {
        error = null; // every caller has left, which the next exchange confirms
      } catch (RuntimeException | Error e) {
        if (!abandonAttempt()) {
          return;
        }
        error = e;
        Threads.pause(backoffMs);
        backoffMs = Math.min(backoffMs * 2, BACKOFF_MS_MAX);
      }
    }
  }

  private void retry(Throwable error) throws InterruptedException {
    if (error != null) {
      synchronized (engine) {
        engine.failures.put(engine.nodes.get(engine.steering.here()),
            new Failure("the client failed with " + error.getClass().getName()));
      }
    }
    for (Client.Retry retry; (retry = exchange()) != null; ) {
      releaseAll();
      try {
        engine.onRetry.accept(retry);
      } catch (RuntimeException | Error e) {
        engine.warn("onRetry threw " + e);
      }
      Thread.sleep(retry.waitMs());
    }
    releaseAll();
  }

  /** Returns whether any call remains. It allocates nothing, because the heap may be full. */
  private boolean abandonAttempt() {
    synchronized (engine) {
      boolean sent = attempt != null && attempt.seal();
      boolean open = false;
      for (int i = 0; i < calls.size(); i++) {
        if (sent) {
          calls.get(i).suspect();
        }
        open |= !calls.get(i).ended();
      }
      attempt = null;
      count(0);
      return open;
    }
  }

  /** Sets how many of this flight's attempts hold up a move to another node. */
  private void count(int flying) {
    int change = flying - counted;
    counted = flying;
    engine.steering.count(change);
  }

  /** Lets the callers wake each other, and wakes the rest if one of them does not run. */
  private void releaseAll() {
    release();
    if (!settled.isEmpty()) {
      Threads.after(Threads.STALL_MS, () -> {
        while (!settled.isEmpty()) {
          release();
        }
      });
    }
  }

  /**
   * Releases settled calls up to the first waiting thread, which continues in {@link Call#await}.
   * A single thread that woke all callers would be preempted by each of them.
   */
  void release() {
    for (Call call; (call = settled.poll()) != null; ) {
      if (call.released.complete(null) && call.blocks) {
        return;
      }
    }
  }

  /** Makes one attempt. Returns null if no further one is needed. */
  private Client.Retry exchange() {
    Attempt current;
    long limitMs;
    long patienceMs; // for a request that is sent and cannot be repeated
    synchronized (engine) {
      if (!prune()) {
        return null;
      }
      URI node = engine.nodes.get(engine.steering.here());
      attempt = current = new Attempt(++engine.requests, engine.steering.turn, node);
      current.floor = engine.steering.floorOf(calls.get(0));
      current.body = body(current.id, current.floor);
      count(calls.get(0).poll ? 0 : 1);
      limitMs = Math.max(attemptMs, calls.get(0).poll ? POLL_MS : 0);
      patienceMs = calls.get(0).unrepeatable ? ATTEMPT_MS_MAX : 0;
    }
    releaseAll(); // the calls that prune() has expired
    var timer = Threads.after(limitMs, () -> {
      if (patienceMs == 0 || !current.seal()) {
        interrupt(current);
      }
    });
    var last = patienceMs == 0 ? timer : Threads.after(limitMs + patienceMs, () -> interrupt(current));
    Failure failure;
    try {
      failure = engine.transport.send(current);
    } catch (InterruptedException e) {
      failure = new Failure(current.silence() + " within "
          + (current.seal() ? limitMs + patienceMs : limitMs) + " ms");
      attemptMs = Math.min(2 * attemptMs, ATTEMPT_MS_MAX);
    }
    Threads.cancel(timer);
    Threads.cancel(last);
    synchronized (engine) {
      attempt = null;
      Thread.interrupted(); // the timer may have fired just after the reply
      try {
        engine.steering.observe(current, calls.get(0));
        count(0);
        return calls.stream().allMatch(Call::ended) ? null : conclude(current, failure);
      } catch (RuntimeException | Error e) {
        attempt = current; // the reply is lost, so a call that ends now must be in doubt
        throw e;
      }
    }
  }

  private void interrupt(Attempt late) {
    synchronized (engine) {
      if (attempt == late) {
        thread.interrupt();
      }
    }
  }

  private Client.Retry conclude(Attempt current, Failure failure) {
    try {
      if (failure == null) {
        judge(current.reply);
      }
    } catch (RuntimeException e) {
      failure = new Failure("the reply is malformed", false, e);
    }
    long waitMs = 0;
    hopeless.remove(current.node);
    if (failure != null) {
      engine.blame(current, failure);
      engine.delays.clear();
      for (Call call : calls) {
        call.last = null;
        if (current.seal()) {
          call.suspect();
        }
      }
      // A proxy that has worked may answer anything while no node is ready.
      if (failure.permanent() && !engine.answered.contains(current.node)) {
        hopeless.add(current.node);
      }
      waitMs = ++lost % engine.nodes.size() == 0 ? BACKOFF_MS : 0;
    } else {
      lost = 0;
      engine.answered.add(current.node);
      engine.failures.remove(current.node);
      for (Call call : calls) {
        if (call.last != null) {
          failure = noteDelay(current, call);
          long askedMs = call.ended() ? 0 : Call.retryAfterMs(call.last);
          waitMs = Math.max(waitMs, Math.max(askedMs, BACKOFF_MS));
        }
      }
    }
    if (failure == null || !prune()) {
      return null;
    }
    if (hopeless.size() == engine.nodes.size() || calls.get(0).once) {
      for (Call call : calls) {
        engine.giveUp(call, "no node accepts the request", failure.cause());
      }
      return null;
    }
    if (waitMs > 0) {
      waitMs = Math.max(waitMs, backoffMs);
      waitMs += ThreadLocalRandom.current().nextLong(waitMs / 2);
      backoffMs = Math.min(2 * backoffMs, BACKOFF_MS_MAX);
    }
    return new Client.Retry(calls.get(0).method, current.node, ++attempts, failure.text(), waitMs);
  }

  private Failure noteDelay(Attempt current, Call call) {
    String code = call.last.data().code();
    Failure failure = new Failure(call.last.message() + " (" + code + ")");
    engine.failures.put(current.node, failure);
    if (isGeneralDelay(call.last)) {
      engine.delays.put(call.method, new Engine.Delay(System.nanoTime(), call.last));
    }
    if (!code.equals(ErrorCode.OVERLOADED)) {
      engine.blame(current, failure);
    } else {
      engine.steering.overloaded();
    }
    return failure;
  }

  /** Whether the node takes no such request now, whatever it contains. */
  private static boolean isGeneralDelay(RpcError error) {
    return error.code() == UNAVAILABLE_CLASS
        && !error.data().code().equals(ErrorCode.NOT_SUPPORTED_YET);
  }

  /** Drops the calls that have ended, and returns whether any remain. */
  private boolean prune() {
    calls.stream().filter(call -> call.remainingMs() <= 0).forEach(engine::expire);
    for (Call call : calls) { // here, so that it also follows an error on this thread
      if (call.unrepeatable && call.doubt && !call.ended()) {
        engine.giveUp(call, "no final answer, and a retry could undo a later change", null);
      }
    }
    calls.removeIf(Call::ended);
    return !calls.isEmpty();
  }

  private byte[] body(long id, long floor) {
    boolean batch = calls.size() > 1;
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    body.writeBytes(("{\"jsonrpc\":\"2.0\",\"id\":" + id + ",\"method\":").getBytes(UTF_8));
    body.writeBytes(Json.write(batch ? "payment.batch" : calls.get(0).method));
    String before = batch ? "{\"mode\":\"independent\",\"results\":\"all\",\"items\":[" : "";
    body.writeBytes((",\"params\":" + before).getBytes(UTF_8));
    for (Call call : calls) {
      if (call != calls.get(0)) {
        body.write(',');
      }
      body.writeBytes(floor > 0 ? Steering.withFloor(call.params, floor) : call.params);
    }
    body.writeBytes((batch ? "]}}" : "}").getBytes(UTF_8));
    return body.toByteArray();
  }

  /** Gives a reply to the calls. If it is malformed, this throws before any call gets it. */
  private void judge(JsonNode reply) {
    RpcError error = Json.read(reply.get("error"), RpcError.class);
    JsonNode result = reply.path("result");
    JsonNode items = result.has("results") ? result.get("results") : result.path("refused");
    if (error == null) {
      lane.grow();
    }
    if (calls.size() > 1) {
      share(reply, items, error);
      return;
    }
    Call call = calls.get(0);
    for (int i = 0; call.method.equals("payment.batch") && i < items.size(); i++) {
      RpcError open = Json.read(items.get(i).get("error"), RpcError.class);
      // An item that lacks permission now may have been posted by the attempt that was lost.
      if (open != null && (open.data().retryable()
          || error == null && call.doubt && open.code() == ACCESS_CLASS)) {
        call.suspect(); // the other items may have been executed
        error = open;
      }
    }
    call.deliver(result, error);
  }

  private void deliverItems(JsonNode items) {
    check(items.size() == calls.size(), "the reply to a batch does not match its items");
    List<RpcError> errors = new ArrayList<>();
    for (JsonNode item : items) {
      check(Transport.isReply(item), "an item has neither a result nor an error");
      if (item.get("error") instanceof ObjectNode error) {
        removePrefix(error, "message", "items[" + errors.size() + "].");
        removePrefix(error.get("data"), "param", "items[" + errors.size() + "].");
      }
      errors.add(Json.read(item.get("error"), RpcError.class));
    }
    for (int i = 0; i < errors.size(); i++) {
      calls.get(i).deliver(items.get(i).get("result"), errors.get(i));
    }
  }

  /** Gives each coalesced payment the reply that it would have got alone. */
  private void share(JsonNode reply, JsonNode items, RpcError error) {
    if (error == null) {
      deliverItems(items);
    } else if ("items".equals(error.data().param())
        && error.data().code().matches("overloaded|too_many_items")) {
      // This is the user's rate limit. A lone payment would have got "overloaded".
      ((ObjectNode) reply.get("error")).putObject("data").put("code", ErrorCode.OVERLOADED)
          .put("retryable", true).put("recorded", false);
      engine.delays.put("payment.create",
          new Engine.Delay(System.nanoTime(), Json.read(reply.get("error"), RpcError.class)));
      lane.shrink(calls.size() / 2, handBack());
    } else if (!Boolean.FALSE.equals(error.data().recorded()) || error.code() == ACCESS_CLASS
        || isGeneralDelay(error)) {
      calls.forEach(call -> call.deliver(null, error));
    } else {
      // Some item made the whole request invalid. Halving finds it, so only its caller fails.
      List<Call> open = handBack();
      lane.halves.push(open.subList(open.size() / 2, open.size()));
      lane.halves.push(open.subList(0, open.size() / 2));
    }
  }

  private static void removePrefix(JsonNode object, String name, String prefix) {
    String text = object.hasNonNull(name) ? object.get(name).textValue() : "";
    if (text.startsWith(prefix)) {
      ((ObjectNode) object).put(name, text.substring(prefix.length()));
    }
  }

  /** Removes the open calls from this flight, which then ends. */
  private List<Call> handBack() {
    List<Call> open = calls.stream().filter(call -> !call.ended()).toList();
    open.forEach(call -> call.flight = null);
    calls.clear();
    return open;
  }
}
