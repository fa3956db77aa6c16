package payledger;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** The threads that all clients share. Each one ends when it has been idle for a while. */
final class Threads {
  /** The longest wait for a thread or callback of the application that holds up other calls. */
  static final long STALL_MS = 50;
  private static final long IDLE_MS = 2_000;
  private static final int CALLBACK_THREADS_MAX = 32_767; // the limit of any ForkJoinPool
  private static final int HELPERS_MAX = 64; // started at once, when all callbacks are blocked

  static final Executor WORKERS = new ThreadPoolExecutor(0, Integer.MAX_VALUE, IDLE_MS,
      TimeUnit.MILLISECONDS, new SynchronousQueue<>(), Threads::daemon);
  private static final ScheduledThreadPoolExecutor TIMER =
      new ScheduledThreadPoolExecutor(1, Threads::daemon);
  private static final Executor CALLBACKS = new ForkJoinPool(
      Runtime.getRuntime().availableProcessors(), ForkJoinPool.defaultForkJoinWorkerThreadFactory,
      null, false, 0, CALLBACK_THREADS_MAX, 1, null, IDLE_MS, TimeUnit.MILLISECONDS);
  private static final Queue<Runnable> DUE = new ConcurrentLinkedQueue<>();
  private static final AtomicBoolean WATCHING = new AtomicBoolean();

  static {
    TIMER.setRemoveOnCancelPolicy(true);
    TIMER.setKeepAliveTime(IDLE_MS, TimeUnit.MILLISECONDS);
    TIMER.allowCoreThreadTimeOut(true);
  }

  private Threads() {}

  /** Runs a task after a delay. The task must not block. */
  static Future<?> after(long delayMs, Runnable task) {
    return TIMER.schedule(task, delayMs, TimeUnit.MILLISECONDS);
  }

  /** Waits without running other tasks, as a CompletableFuture would do in a ForkJoinPool. */
  static void await(CountDownLatch latch) throws InterruptedException {
    try {
      ForkJoinPool.managedBlock(new ForkJoinPool.ManagedBlocker() {
        @Override
        public boolean block() throws InterruptedException {
          latch.await();
          return true;
        }

        @Override
        public boolean isReleasable() {
          return latch.getCount() == 0;
        }
      });
    } catch (RejectedExecutionException e) { // the caller's pool cannot add a spare thread
      latch.await();
    }
  }

  /** Runs a task that may include the application's callbacks, and so may block for any time. */
  static void callBack(Runnable task) {
    DUE.add(task);
    CALLBACKS.execute(Threads::runDue);
    watch(1);
  }

  private static void runDue() {
    for (Runnable task; (task = DUE.poll()) != null; ) {
      Thread.interrupted(); // the previous callback may have set the flag
      task.run();
    }
  }

  /** Adds threads for as long as no thread takes the oldest task. */
  private static void watch(int helpers) {
    if (WATCHING.get() || DUE.isEmpty() || WATCHING.getAndSet(true)) {
      return;
    }
    Runnable oldest = DUE.peek();
    after(STALL_MS, () -> {
      boolean stalled = oldest != null && DUE.peek() == oldest;
      WATCHING.set(false);
      watch(Math.min(stalled ? 2 * helpers : helpers, HELPERS_MAX));
      for (int i = 0; stalled && i < helpers; i++) {
        WORKERS.execute(Threads::runDue);
      }
    });
  }

  static Thread daemon(Runnable task) {
    Thread thread = new Thread(task, "payledger");
    thread.setDaemon(true);
    return thread;
  }
}
