package payledger;

import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.node.TextNode;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.lang.reflect.Field;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import payledger.model.*;
import payledger.testing.TestLedger;

/** Tests the rule about locks and monitors that {@link Threads} states. */
final class PinningChecks {
  private static final int WAIT_SECONDS = 25;
  private static final int PAYERS = 16;
  private static final int PAYMENTS = 100; // of each payer
  private static final int PREEMPTED_MS = 3;

  private PinningChecks() {}

  public static void main(String[] arguments) throws Exception {
    System.setProperty("jdk.virtualThreadScheduler.parallelism", "2");
    Threads.after(TimeUnit.DAYS.toMillis(1), () -> {}); // holdingTimerLock needs a queued task
    if (Runtime.version().feature() >= 21) {
      virtualThreadsOutlastASlowTimer();
    }
    aCallbackWaitsForTheTimerInsideAMonitor();
    jacksonDecodesInsideAMonitor();
  }

  private static Object shared(String name) throws ReflectiveOperationException {
    Field field = Threads.class.getDeclaredField(name);
    field.setAccessible(true);
    return field.get(null);
  }

  /** The timer's queue calls equals with its lock held. */
  private static void holdingTimerLock(ThreadPoolExecutor timer, Runnable action) {
    timer.getQueue().contains(new Object() {
      @Override
      public boolean equals(Object other) {
        action.run();
        return true;
      }

      @Override
      public int hashCode() {
        return 0;
      }
    });
  }

  private static boolean holdsMonitor(Thread thread) {
    ThreadInfo[] found =
        ManagementFactory.getThreadMXBean().getThreadInfo(new long[] {idOf(thread)}, true, false);
    return found[0] != null && found[0].getLockedMonitors().length > 0;
  }

  @SuppressWarnings("deprecation") // Java 17 lacks threadId
  private static long idOf(Thread thread) {
    return thread.getId();
  }

  private static void virtualThreadsOutlastASlowTimer() throws Exception {
    ThreadPoolExecutor timer = (ThreadPoolExecutor) shared("TIMER");
    Executor virtual =
        (Executor) Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null);
    TestLedger ledger = TestLedger.start(); // not closed, because a frozen client cannot close
    Client client = ledger.client().withTimeout(Duration.ofMinutes(2));
    client.currency().create(new CurrencyCreateParams().code("EUR").scale(2));
    for (String id : List.of("bank", "shop")) {
      client.account().open(
          new AccountOpenParams().id(id).currency("EUR").overdraft(Overdraft.UNLIMITED));
    }
    List<CompletableFuture<?>> payers = new ArrayList<>();
    for (int i = 0; i < PAYERS; i++) {
      boolean blocking = i % 2 == 0;
      payers.add(CompletableFuture.runAsync(() -> pay(client, blocking), virtual));
    }
    var all = CompletableFuture.allOf(payers.toArray(CompletableFuture<?>[]::new));
    Threads.daemon(() -> {
      while (!all.isDone()) {
        holdingTimerLock(timer, () -> Threads.pause(PREEMPTED_MS));
        Threads.pause(1);
      }
    }).start();
    all.get(4 * WAIT_SECONDS, TimeUnit.SECONDS);
  }

  private static void pay(Client client, boolean blocking) {
    for (int i = 0; i < PAYMENTS; i++) {
      PayParams payment = new PayParams().id(Ids.newId()).debit("bank").credit("shop").amount(5);
      if (blocking) {
        client.pay(payment);
      } else {
        client.payAsync(payment).join();
      }
    }
  }

  /** The caller queues callbacks until one of them sets a timer, and so meets the held lock. */
  private static void aCallbackWaitsForTheTimerInsideAMonitor() throws Exception {
    AtomicBoolean watching = (AtomicBoolean) shared("WATCHING");
    AtomicBoolean stopped = new AtomicBoolean();
    AtomicBoolean inside = new AtomicBoolean();
    Thread caller = Threads.daemon(() -> {
      while (!stopped.get()) {
        watching.set(false);
        Threads.callBack(stopped::get);
      }
    });
    holdingTimerLock((ThreadPoolExecutor) shared("TIMER"), () -> {
      caller.start();
      while (!waitsForTimer(caller)) {
        Threads.pause(1);
      }
      inside.set(holdsMonitor(caller));
      stopped.set(true);
    });
    if (!inside.get()) {
      throw new AssertionError("callBack waits for the timer's lock outside a monitor");
    }
  }

  private static boolean waitsForTimer(Thread thread) {
    return thread.getState() == Thread.State.WAITING && List.of(thread.getStackTrace()).stream()
        .anyMatch(frame -> frame.getMethodName().equals("after"));
  }

  private static void jacksonDecodesInsideAMonitor() {
    AtomicBoolean inside = new AtomicBoolean();
    @SuppressWarnings("serial")
    TextNode json = new TextNode("text") {
      @Override
      public JsonToken asToken() {
        inside.set(holdsMonitor(Thread.currentThread()));
        return super.asToken();
      }
    };
    Json.bind(json, String.class);
    if (!inside.get()) {
      throw new AssertionError("Jackson decodes outside a monitor");
    }
  }
}
