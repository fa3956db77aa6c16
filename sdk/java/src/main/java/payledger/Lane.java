package payledger;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;

/** Queues calls, limits the requests in flight, and coalesces payments. Engine guards it. */
final class Lane {
  private static final int BATCH_ITEMS_MAX = 1_000;
  private static final int BATCH_BYTES_MAX = 512 << 10;
  private static final int BATCH_LEGS_MAX = 4_096; // above a reply of 4 MiB, balances are omitted

  /** Halves of rejected batches. Each is sent by itself, before the queue. */
  final Deque<List<Call>> halves = new ArrayDeque<>();
  Set<Call> queue = new LinkedHashSet<>();
  /** Threads that have their answer but have not run yet. Their next payments share a batch. */
  AtomicInteger waking = new AtomicInteger();
  private Future<?> wakingTimer; // set while calls wait for those threads
  private final Engine engine;
  private final int itemsMax;
  private int itemLimit;
  private int free;
  private boolean starting; // a thread is about to take calls

  Lane(Engine engine, int slots, boolean coalesces) {
    this.engine = engine;
    free = slots;
    itemsMax = coalesces ? BATCH_ITEMS_MAX : 1;
    itemLimit = itemsMax;
  }

  /** Starts a flight if calls wait and a slot is free. */
  void dispatch() {
    try {
      startFlight();
    } catch (VirtualMachineError e) {
      // There is no memory or thread for it. Engine.tend tries again.
    }
  }

  private void startFlight() {
    if (starting || free == 0 || queue.isEmpty() && halves.isEmpty()) {
      return;
    }
    if (!queue.isEmpty() && engine.steering.holds(queue.iterator().next())) {
      return;
    }
    if (waking.get() > 0) {
      if (wakingTimer == null) {
        wakingTimer = Threads.after(Threads.STALL_MS, this::forgetWaking);
      }
      return;
    }
    cancelWakingTimer();
    Threads.WORKERS.execute(this::fly);
    starting = true;
  }

  /** A woken thread may not run for long, such as a virtual thread whose carriers are busy. */
  private void forgetWaking() {
    synchronized (engine) {
      cancelWakingTimer();
      waking = new AtomicInteger();
      dispatch();
    }
  }

  private void cancelWakingTimer() {
    if (wakingTimer != null) {
      Threads.cancel(wakingTimer);
      wakingTimer = null;
    }
  }

  /** Raises the item limit after an accepted request. */
  void grow() {
    itemLimit = Math.min(itemLimit + itemLimit / 8 + 1, itemsMax);
  }

  /** Puts a batch that exceeds the user's rate back, to be sent in smaller ones. */
  void shrink(int limit, List<Call> calls) {
    itemLimit = limit;
    Set<Call> all = new LinkedHashSet<>(calls);
    all.addAll(queue);
    queue = all;
  }

  private void fly() {
    Thread.yield(); // callers that are ready to run join this batch
    Flight flight;
    synchronized (engine) {
      starting = false;
      List<Call> calls = halves.isEmpty() ? nextCalls() : halves.peek();
      flight = new Flight(engine, this, calls);
      // The calls leave the lane only now, and without an allocation, so that no Error loses them.
      halves.poll();
      for (int i = 0; i < calls.size(); i++) {
        queue.remove(calls.get(i));
      }
      free--; // a flight keeps its slot through its retries
      dispatch();
    }
    try {
      flight.run();
    } finally {
      synchronized (engine) {
        free++;
        dispatch();
      }
    }
  }

  private List<Call> nextCalls() {
    List<Call> calls = new ArrayList<>();
    int bytes = 0;
    int legs = 0;
    for (Call call : queue) {
      bytes += call.params.length + 1;
      legs += call.legs;
      boolean full = bytes > BATCH_BYTES_MAX || legs > BATCH_LEGS_MAX;
      if (calls.size() >= itemLimit || full && !calls.isEmpty()) {
        break;
      }
      calls.add(call);
    }
    return calls;
  }
}
