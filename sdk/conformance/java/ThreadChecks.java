package checks;

import java.lang.reflect.Field;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import payledger.*;
import payledger.model.*;
import payledger.testing.TestLedger;

/** Tests that no caller holds up another, and that no thread stays. It needs an unused JVM. */
final class ThreadChecks {
  private static final int WAIT_SECONDS = 25;

  private ThreadChecks() {}

  static void run() throws Exception {
    try (TestLedger ledger = TestLedger.start()) {
      Client client = ledger.client().withTimeout(Duration.ofSeconds(WAIT_SECONDS));
      client.currency().create(new CurrencyCreateParams().code("EUR").scale(2));
      for (String id : List.of("bank", "shop")) {
        client.account().open(
            new AccountOpenParams().id(id).currency("EUR").overdraft(Overdraft.UNLIMITED));
      }
      blockedCallbacksHoldUpNoOthers(client);
      aCallerThatNeverRunsHoldsUpNoOthers(client);
      Client closed = Client.builder().nodes(ledger.url()).build();
      closed.pay(payment());
      closed.close();
      anIdleClientHasNoThreads(client);
      client.pay(payment());
      aWaitingThreadRunsNoOtherTask(client);
    }
  }

  private static PayParams payment() {
    return new PayParams().id(Ids.newId()).debit("bank").credit("shop").amount(5);
  }

  private static Field field(Object owner, String name) throws Exception {
    Field field = owner.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }

  private static Object inside(Object owner, String... path) throws Exception {
    for (String name : path) {
      owner = field(owner, name).get(owner);
    }
    return owner;
  }

  private static void blockedCallbacksHoldUpNoOthers(Client client) throws Exception {
    int count = Runtime.getRuntime().availableProcessors() + 20;
    Semaphore entered = new Semaphore(0);
    Semaphore gate = new Semaphore(0);
    synchronized (inside(client, "engine")) { // no payment ends before it has its callback
      IntStream.range(0, count).forEach(i -> client.payAsync(payment()).thenRun(() -> {
        entered.release();
        gate.acquireUninterruptibly();
      }));
    }
    if (!entered.tryAcquire(count, WAIT_SECONDS, TimeUnit.SECONDS)) {
      throw new AssertionError("only " + entered.availablePermits() + " callbacks ran");
    }
    gate.release(count);
  }

  /** Java 17 has no virtual threads to starve, so this counts a caller that does not exist. */
  private static void aCallerThatNeverRunsHoldsUpNoOthers(Client client) throws Exception {
    ((AtomicInteger) inside(client, "engine", "payments", "waking")).incrementAndGet();
    client.pay(payment());
  }

  /** Backdates the last request and fires the timer, instead of waiting for half a minute. */
  private static void anIdleClientHasNoThreads(Client client) throws Exception {
    Object transport = inside(client, "engine", "transport");
    field(transport, "usedAtMs").set(transport, (long) inside(transport, "usedAtMs") - 30_000);
    Runnable task = (Runnable) inside(transport, "idleTimer");
    Field timer = Class.forName("payledger.Threads").getDeclaredField("TIMER");
    timer.setAccessible(true);
    ((ThreadPoolExecutor) timer.get(null)).remove(task);
    task.run();
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(WAIT_SECONDS);
    for (List<String> left; !(left = threads()).isEmpty(); Thread.sleep(100)) {
      if (System.nanoTime() - deadline > 0) {
        throw new AssertionError("threads remain: " + left);
      }
    }
  }

  private static List<String> threads() {
    return Thread.getAllStackTraces().keySet().stream().map(Thread::getName)
        .filter(name -> name.matches("payledger|HttpClient-.*|ForkJoinPool-.*")).toList();
  }

  private static void aWaitingThreadRunsNoOtherTask(Client client) throws Exception {
    ThreadLocal<Boolean> paying = ThreadLocal.withInitial(() -> false);
    Runnable pay = () -> {
      if (paying.get()) {
        throw new AssertionError("a task ran inside another task's call");
      }
      paying.set(true);
      client.pay(payment());
      paying.set(false);
    };
    CompletableFuture.supplyAsync(() -> IntStream.range(0, 40)
        .mapToObj(i -> CompletableFuture.runAsync(pay)).toArray(CompletableFuture<?>[]::new))
        .thenCompose(CompletableFuture::allOf).get(WAIT_SECONDS, TimeUnit.SECONDS);
  }
}
