package payledger;

import java.net.URI;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import payledger.model.RpcError;

/** The state of a client: its nodes, lanes and open calls. Its monitor guards all of that. */
final class Engine {
  private static final int REQUESTS_MAX = 64; // in flight, beside coalesced payments and polls
  private static final int PAYMENT_REQUESTS_MAX = 4;
  private static final int WARNINGS_MAX = 100; // distinct ones in the life of a client
  private static final long TEND_MS = 1_000; // the longest delay from a step that an Error has lost
  /** How a node that expects TLS answers a request without it. */
  private static final Pattern HANG_UP = Pattern.compile("(?im)^  http:.*(no bytes|reset|broken)");

  /** The latest error that held up all calls of a method. */
  record Delay(long at, RpcError error) {}

  final List<URI> nodes;
  final Transport transport;
  final Steering steering;
  final Consumer<Client.Retry> onRetry;
  final Set<URI> answered = new HashSet<>();
  final Map<URI, Transport.Failure> failures = new HashMap<>();
  final Map<String, Delay> delays = new HashMap<>();
  final Map<String, Integer> scales = new ConcurrentHashMap<>();
  private final Set<String> warned = ConcurrentHashMap.newKeySet();
  private final Set<Call> running = new HashSet<>();
  private final Lane plain = new Lane(this, REQUESTS_MAX, false);
  private final Lane polls = new Lane(this, Integer.MAX_VALUE, false);
  private final Lane payments;
  long requests;
  volatile boolean closed;

  Engine(List<URI> nodes, Transport transport, boolean coalesce, boolean inOrder,
      Consumer<Client.Retry> onRetry) {
    this.nodes = nodes;
    this.transport = transport;
    this.onRetry = onRetry;
    payments = coalesce ? new Lane(this, PAYMENT_REQUESTS_MAX, true) : plain;
    steering = new Steering(this, inOrder);
  }

  synchronized Call start(Call call) {
    if (closed) {
      abort(call, "closed", "the client is closed");
      return call;
    }
    Lane lane = call.method.equals("payment.create") ? payments : call.poll ? polls : plain;
    tendLater(call, lane);
    call.onEnd = () -> {
      lane.queue.remove(call);
      running.remove(call);
      if (call.blocks && lane == payments && lane != plain) {
        call.waking = lane.waking;
        call.waking.incrementAndGet();
      }
    };
    running.add(call);
    lane.queue.add(call);
    if (!steering.holds(call)) {
      lane.dispatch();
    }
    return call;
  }

  private void tendLater(Call call, Lane lane) {
    call.timer = Threads.after(Math.min(call.remainingMs(), TEND_MS), () -> tend(call, lane));
  }

  /**
   * Enforces a call's deadline. Until the outcome is collected, it also repeats the steps that a
   * lack of memory or threads can lose: the start of a flight, and the waking of the caller.
   */
  private synchronized void tend(Call call, Lane lane) {
    if (!call.ended() && call.remainingMs() > 0) {
      lane.dispatch();
      tendLater(call, lane);
      return;
    }
    expire(call);
    call.released.complete(null);
    if (call.callback != null && !call.collected) {
      call.timer = Threads.after(TEND_MS, () -> {
        Threads.callBack(call.callback);
        tend(call, lane);
      });
    }
  }

  void dispatchAll() {
    plain.dispatch();
    payments.dispatch();
    polls.dispatch();
  }

  void resume(Call call) {
    if (call.ended()) { // otherwise an Error has ended the wait, and the deadline ends the call
      call.collect();
    }
    if (call.waking != null && call.waking.decrementAndGet() == 0) {
      synchronized (this) {
        payments.dispatch();
      }
    }
  }

  synchronized void abort(Call call, String code, String reason) {
    if (!call.ended()) {
      Flight.leave(call, false);
      call.fail(call.unavailable(code, reason, null));
    }
  }

  synchronized void expire(Call call) {
    if (!call.ended()) {
      String queued = call.flight == null ? " (it was queued behind other calls)" : "";
      Flight.leave(call, true);
      // A call that got no reply of its own was held up by what the calls before it got.
      Delay delay = delays.get(call.method);
      if (call.last == null && delay != null && delay.at - call.started >= 0) {
        call.last = delay.error;
      }
      giveUp(call, "no final answer within " + call.timeoutMs + " ms" + queued, null);
    }
  }

  /** Ends a call with the latest failure of each node. */
  void giveUp(Call call, String reason, Throwable cause) {
    StringBuilder text = new StringBuilder(reason);
    failures.forEach((node, failure) -> text.append("\n  " + node + ": " + failure.text()));
    if (answered.isEmpty() && HANG_UP.matcher(text).find()) {
      text.append("\n  If the nodes use TLS, use https, and set ca for a private CA.");
    }
    call.fail(call.unavailable("unreachable", text.toString(), cause));
  }

  /** Notes a failure and moves the client on. Attempts that fail together move it once. */
  void blame(Transport.Attempt attempt, Transport.Failure failure) {
    failures.put(attempt.node, failure);
    if (steering.turn == attempt.turn) {
      steering.failOver();
    }
    transport.renew(attempt); // behind a load balancer, only a new connection reaches another node
  }

  void warn(String text) {
    if (warned.size() < WARNINGS_MAX && warned.add(text)) {
      System.getLogger("payledger").log(System.Logger.Level.WARNING, text);
    }
  }

  void close() {
    List<Call> open;
    synchronized (this) {
      closed = true;
      steering.close();
      open = List.copyOf(running);
    }
    open.stream().filter(call -> call.follows)
        .forEach(call -> abort(call, "closed", "the client is closed"));
    open.forEach(Call::awaitEnd);
    transport.close();
  }
}
