package payledger;

import java.lang.reflect.Field;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RunnableScheduledFuture;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Logger;
import payledger.model.*;
import payledger.testing.TestLedger;

/** Throws OutOfMemoryError at chosen steps of the library's threads. Every call must still end. */
final class HeapChecks {
  private static final int WAIT_SECONDS = 25;
  private static final Logger LOGGER = Logger.getLogger("payledger");
  private static TestLedger ledger;

  private interface Check {
    void run() throws Exception;
  }

  /** Fails a given number of times. */
  private static final class Shortage {
    private final AtomicInteger left;

    Shortage(int failures) {
      left = new AtomicInteger(failures);
    }

    void allocate() {
      if (left.getAndDecrement() > 0) {
        throw new OutOfMemoryError("simulated");
      }
    }

    void requireOver() {
      require(left.get() <= 0, "the error was not thrown");
    }
  }

  private HeapChecks() {}

  public static void main(String[] arguments) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> System.err.println(error));
    ledger = TestLedger.start();
    ledger.client().currency().create(new CurrencyCreateParams().code("EUR").scale(2));
    for (String id : List.of("bank", "shop")) {
      ledger.client().account().open(
          new AccountOpenParams().id(id).currency("EUR").overdraft(Overdraft.UNLIMITED));
    }
    aDeadTimerThreadIsReplaced(); // first, because any new timer would replace it too
    // Several of these wait for a call's timer, so they run at the same time.
    List<Future<?>> checks = List.of(start(HeapChecks::aTimerTaskIsRepeated),
        start(HeapChecks::aFailedStartOfAFlightIsRepeated), start(HeapChecks::aLostReplyIsRetried),
        start(HeapChecks::aLostReplyIsNoDefiniteFailure), start(HeapChecks::aCallerIsWoken),
        start(HeapChecks::aLostCallbackIsRepeated),
        start(HeapChecks::aFailedCallbackEndsItsFuture));
    boolean failed = false;
    for (Future<?> check : checks) {
      try {
        check.get();
      } catch (ExecutionException e) {
        e.getCause().printStackTrace();
        failed = true;
      }
    }
    ledger.close();
    require(!failed, "a check failed");
  }

  private static Future<?> start(Check check) {
    FutureTask<?> task = new FutureTask<>(() -> {
      check.run();
      return null;
    });
    Threads.daemon(task).start();
    return task;
  }

  private static <T> T await(Future<T> future) throws Exception {
    return future.get(WAIT_SECONDS, TimeUnit.SECONDS);
  }

  private static void require(boolean condition, String otherwise) {
    if (!condition) {
      throw new AssertionError(otherwise);
    }
  }

  private static void requireUnknown(Future<?> future) throws Exception {
    try {
      throw new AssertionError(await(future));
    } catch (ExecutionException e) {
      require(e.getCause() instanceof OutcomeUnknownException, e.toString());
    }
  }

  private static Field field(Class<?> owner, String name) throws Exception {
    Field field = owner.getDeclaredField(name);
    field.setAccessible(true);
    return field;
  }

  /** With two addresses, the client reads its steering's clock after each reply. */
  private static Client client() {
    return Client.builder().nodes(ledger.url(), ledger.url().replace("127.0.0.1", "localhost"))
        .timeout(Duration.ofMinutes(2)).build();
  }

  private static Lane payments(Client client) throws Exception {
    return (Lane) field(Engine.class, "payments").get(client.engine);
  }

  private static PayParams payment() {
    return new PayParams().id(Ids.newId()).debit("bank").credit("shop").amount(5);
  }

  private static void aDeadTimerThreadIsReplaced() throws Exception {
    ThreadPoolExecutor timer = (ThreadPoolExecutor) field(Threads.class, "TIMER").get(null);
    ThreadFactory factory = timer.getThreadFactory();
    Shortage shortage = new Shortage(3); // the thread dies, and two replacements fail
    CountDownLatch ran = new CountDownLatch(1);
    Runnable fatal = (Runnable) Proxy.newProxyInstance(HeapChecks.class.getClassLoader(),
        new Class<?>[] {RunnableScheduledFuture.class}, (self, method, values) ->
        switch (method.getName()) {
          case "getDelay" -> 0L;
          case "compareTo" -> -1;
          default -> {
            Threads.after(0, ran::countDown);
            timer.setThreadFactory(worker -> {
              shortage.allocate();
              return factory.newThread(worker);
            });
            shortage.allocate();
            yield null;
          }
        });
    timer.getQueue().add(fatal);
    require(ran.await(WAIT_SECONDS, TimeUnit.SECONDS), "the timers have stopped");
    shortage.requireOver();
  }

  private static void aTimerTaskIsRepeated() throws Exception {
    Shortage shortage = new Shortage(2);
    await(Threads.after(0, shortage::allocate));
    shortage.requireOver();
  }

  private static void aFailedStartOfAFlightIsRepeated() throws Exception {
    Client client = client();
    Shortage shortage = new Shortage(1);
    Thread caller = Thread.currentThread();
    payments(client).queue = new LinkedHashSet<>() {
      private static final long serialVersionUID = 1;

      @Override
      public Iterator<Call> iterator() {
        if (Thread.currentThread() != caller) {
          shortage.allocate();
        }
        return super.iterator();
      }
    };
    await(client.payAsync(payment()));
    shortage.requireOver();
  }

  private static void aLostReplyIsRetried() throws Exception {
    Client client = client();
    Shortage shortage = new Shortage(2);
    client.engine.steering.clock = () -> {
      shortage.allocate();
      return 0;
    };
    require(await(client.payAsync(payment())).replayed(), "the first reply was not lost");
    require(field(Steering.class, "flying").getInt(client.engine.steering) == 0,
        "a lost attempt still holds up moves");
  }

  private static void aLostReplyIsNoDefiniteFailure() throws Exception {
    Client client = client();
    Call call = new Call("payment.create", payment().toJson(), Duration.ofMinutes(2));
    CompletableFuture<Void> replied = new CompletableFuture<>();
    client.engine.steering.clock = () -> {
      replied.complete(null);
      throw new OutOfMemoryError("simulated");
    };
    client.engine.start(call);
    await(replied);
    client.engine.abort(call, "aborted", "the caller has left");
    requireUnknown(call.done);
  }

  private static void aCallerIsWoken() throws Exception {
    Client client = client();
    Shortage shortage = new Shortage(1);
    Call call = new Call("payment.create", payment().toJson(), Duration.ofMinutes(2));
    synchronized (client.engine) {
      Runnable onEnd = client.engine.start(call).onEnd;
      call.onEnd = () -> {
        onEnd.run();
        shortage.allocate();
      };
    }
    await(call.released);
    shortage.requireOver();
  }

  private static void aLostCallbackIsRepeated() throws Exception {
    Client client = client();
    Future<?> paid;
    synchronized (client.engine) {
      paid = client.payAsync(payment());
      // This discards the step that hands the outcome to the callback threads.
      payments(client).queue.iterator().next().released.obtrudeException(new OutOfMemoryError());
    }
    await(paid);
  }

  /** The warning about a replayed hold that has ended is logged on the callback's thread. */
  private static void aFailedCallbackEndsItsFuture() throws Exception {
    Client client = client();
    ReserveParams hold =
        new ReserveParams().id(Ids.newId()).debit("bank").credit("shop").amount(5).holdSeconds(600);
    var batch = new PaymentBatchParams().mode(BatchMode.ATOMIC).items(hold.toBatchItem());
    client.payment().batch(batch);
    client.release(new ReleaseParams().id(Ids.newId()).release(hold.id()));
    LOGGER.setFilter(record -> {
      throw new OutOfMemoryError("simulated");
    });
    requireUnknown(client.payment().batchAsync(batch));
  }
}
