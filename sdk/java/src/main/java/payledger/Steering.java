package payledger;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import java.util.function.LongSupplier;
import payledger.Survey.Reading;
import payledger.model.ErrorCode;

/** Chooses the node. sdk/conformance/cases_steering.py states the rule. Engine guards it. */
final class Steering {
  private static final long REPLIES_MIN = 10; // so that a short program measures nothing
  private static final long INTERVAL_MS_MIN = 2_000;
  private static final long INTERVAL_MS_MAX = 30_000;
  private static final long PAUSE_MS_MAX = 300_000;
  private static final long OVERLOAD_MS = 60_000;
  private static final long MARGIN_MS = 2;
  private static final long HOLD_MS = 200; // and four round trips
  private static final long NEVER = Long.MIN_VALUE / 2;

  long turn; // only grows, and selects the node
  LongSupplier clock = () -> System.nanoTime() / 1_000_000;
  Function<Survey, List<Reading>> measure;
  Survey survey; // null unless a measurement runs
  private final Engine engine;
  private final Map<String, Long> reached = new HashMap<>(); // each method's floor with a result
  private List<Reading> readings;
  private boolean steers;
  private boolean writes;
  private boolean moved;
  private int home; // where failover alone would have put the client
  private int target;
  private int flying; // attempts, except polls
  private Future<?> hold; // set while calls wait for a move
  private long holdMs;
  private long due = NEVER;
  private long measuredAt = NEVER;
  private long movedAt = NEVER;
  private long heldAt = NEVER;
  private long pausedUntil = NEVER;
  private long intervalMs = INTERVAL_MS_MIN;
  private long pauseMs = INTERVAL_MS_MIN;
  private long replies;
  private long term;
  private long seq;
  private long floor; // the highest seq from the nodes that the client has moved away from

  Steering(Engine engine, boolean inOrder) {
    this.engine = engine;
    measure = one -> one.run(engine.nodes, engine.transport.tls, Survey.LIMIT_MS);
    readings = engine.nodes.stream().map(node -> new Reading()).toList();
    steers = readings.size() > 1 && !inOrder;
    turn = home = target = inOrder ? 0 : ThreadLocalRandom.current().nextInt(readings.size());
  }

  int here() {
    return (int) (turn % readings.size());
  }

  boolean hasMeasured() {
    return measuredAt != NEVER;
  }

  /** Learns from an attempt's reply, and starts a measurement if one is due. */
  void observe(Transport.Attempt attempt, Call call) {
    if (!steers || attempt.reply == null) {
      return;
    }
    JsonNode error = attempt.reply.get("error");
    JsonNode state = error == null ? attempt.reply.path("result") : error.path("data");
    long now = clock.getAsLong();
    seq = Math.max(seq, state.path("seq").longValue());
    if (attempt.turn != turn && moved) {
      floor = Math.max(floor, state.path("seq").longValue());
    } else if (attempt.floor > 0 && error == null) {
      reached.put(call.method, attempt.floor);
    }
    if (state.path("code").asText().equals(ErrorCode.OVERLOADED)) {
      overloaded();
    }
    if (state.path("term").longValue() > term) {
      term = state.path("term").longValue();
      intervalMs = INTERVAL_MS_MIN;
      due = Math.min(due, measuredAt + INTERVAL_MS_MIN);
    }
    due = call.write && !writes && survey == null ? now : due;
    writes |= call.write;
    replies++;
    if (replies >= REPLIES_MIN && survey == null && !state.path("retryable").asBoolean()
        && now >= Math.max(due, pausedUntil)) {
      measuredAt = now;
      due = now + intervalMs - ThreadLocalRandom.current().nextLong(intervalMs / 4);
      intervalMs = Math.min(4 * intervalMs, INTERVAL_MS_MAX);
      survey = new Survey();
      try {
        Threads.WORKERS.execute(this::runSurvey);
      } catch (VirtualMachineError noThread) {
        survey = null;
      }
    }
  }

  private void runSurvey() {
    List<Reading> found = null;
    try {
      found = measure.apply(survey);
    } catch (RuntimeException | Error e) {
      // There is no memory, thread or file descriptor for it. The client stays where it is.
    }
    synchronized (engine) {
      survey = null;
      if (found != null && steers && measuredAt >= pausedUntil) {
        aim(choose(found));
      }
    }
  }

  private int choose(List<Reading> found) {
    double[] trips = new double[found.size()];
    double best = Double.POSITIVE_INFINITY;
    for (int i = 0; i < trips.length; i++) {
      Reading one = found.get(i);
      readings.get(i).names.stream().limit(2).forEach(one.names::add);
      one.opaque |= one.names.size() > 1; // a load balancer
      boolean usable = one.ready() && !one.opaque;
      trips[i] = usable || i == here() ? Math.min(one.tripMs, readings.get(i).tripMs)
          : Double.POSITIVE_INFINITY;
      best = usable ? Math.min(best, trips[i]) : best;
    }
    readings = found;
    if (found.get(here()).opaque || Double.isInfinite(best)) {
      return here();
    }
    List<Integer> near = new ArrayList<>();
    List<Integer> leaders = new ArrayList<>();
    for (int i = 0; i < trips.length; i++) {
      boolean leads = writes && found.get(i).leads && found.get(i).ready();
      if (trips[i] - best <= (MARGIN_MS + best / 8) * (i == here() ? 2 : 1) * (leads ? 2 : 1)) {
        (leads ? leaders : near).add(i);
      }
    }
    near = leaders.isEmpty() ? near : leaders;
    return near.contains(here()) ? here()
        : near.get(ThreadLocalRandom.current().nextInt(near.size()));
  }

  void overloaded() {
    pausedUntil = Math.max(pausedUntil, clock.getAsLong() + OVERLOAD_MS);
    int node = home;
    while (node != here() && !readings.get(node).ready()) {
      node = (node + 1) % readings.size();
    }
    aim(node);
  }

  void failOver() {
    long now = clock.getAsLong();
    home = home == here() ? (home + 1) % readings.size() : home;
    turn++;
    if (now - movedAt > INTERVAL_MS_MAX) {
      pauseMs = INTERVAL_MS_MIN;
    } else if (moved) {
      pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX);
    }
    if (hasMeasured()) {
      pausedUntil = Math.max(pausedUntil, now + pauseMs);
    }
    moved = false;
    due = now;
    term = seq = floor = 0; // the ledger may have been restored
    aim(here());
  }

  /** Holds new calls back for a short time, so that a busy client can move too. */
  private void aim(int node) {
    boolean repeated = node == target && clock.getAsLong() < heldAt + INTERVAL_MS_MIN;
    target = node;
    count(0);
    if (node == here()) {
      release();
    } else if (hold == null && !repeated) {
      heldAt = clock.getAsLong();
      holdMs = HOLD_MS + 4 * readings.stream().filter(Reading::ready)
          .mapToLong(one -> (long) one.tripMs).max().orElse(0);
      hold = Threads.after(holdMs, this::release);
    }
  }

  /** Counts an attempt that starts or ends. A move happens when none is in flight. */
  void count(int change) {
    flying += change;
    if (flying == 0 && target != here()) {
      turn += Math.floorMod(target - here(), readings.size());
      moved = true;
      movedAt = clock.getAsLong();
      floor = seq;
      reached.clear();
      release();
    }
  }

  /** Whether a call waits for a move. If so, all lanes are resumed afterwards. */
  boolean holds(Call call) {
    boolean holding = hold != null;
    if (holding && call.remainingMs() < 2 * holdMs) {
      release();
    }
    return holding;
  }

  private void release() {
    synchronized (engine) {
      if (hold != null) {
        Threads.cancel(hold);
        hold = null;
        engine.dispatchAll();
      }
    }
  }

  void close() {
    steers = false;
    if (survey != null) {
      survey.stop();
    }
    aim(here());
  }

  long floorOf(Call call) {
    return call.write || reached.getOrDefault(call.method, 0L) >= floor ? 0 : floor;
  }

  /** Makes a stale or min_seq read include the floor. Invalid parameters stay as they are. */
  static byte[] withFloor(byte[] params, long floor) {
    try {
      ObjectNode fields = (ObjectNode) Json.parse(params);
      if (fields.path("from").longValue() > floor) {
        return params; // with min_seq, event.list would wait for that seq
      }
      JsonNode least = fields.path("min_seq");
      boolean lower = least.isIntegralNumber() && least.asLong() >= 0 && least.asLong() < floor;
      boolean relaxed = fields.hasNonNull("stale")
          ? fields.get("stale").booleanValue() && !fields.hasNonNull("min_seq") : lower;
      return relaxed ? Json.write(fields.put("min_seq", floor).without("stale")) : params;
    } catch (IOException e) {
      return params;
    }
  }
}
