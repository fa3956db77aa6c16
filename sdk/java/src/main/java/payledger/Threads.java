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

/**
 * The threads that all clients share. Each one ends when it has been idle for a while.
 *
 * <p>The library waits for the locks of these pools, and for Jackson's, inside its monitors. A
 * thread of the application must therefore take those locks only inside some monitor. Before Java
 * 24, a virtual thread keeps its carrier in a monitor and while it waits for one. A virtual thread
 * that gave up its carrier to wait for such a lock could find none free when its turn came.
 */
final class Threads {
  /** The longest wait for a thread or callback of the application that holds up other calls. */
  static final long STALL_MS = 50;
  private static final long IDLE_MS = 2_000;
  private static final int CALLBACK_THREADS_MAX = 32_767; // the limit of any ForkJoinPool
  private static final int HELPERS_MAX = 64; // started at once, when all callbacks are blocked

  static final Executor WORKERS = new ThreadPoolExecutor(0, Integer.MAX_VALUE, IDLE_MS,
      TimeUnit.MILLISECONDS, new SynchronousQueue<>(), Threads::daemon);
  private static final ScheduledThreadPoolExecutor TIMER =
      new ScheduledThreadPoolExecutor(1, Threads::timerThread);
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

  /** Runs a task after a delay, and again if it runs out of memory. The task must not block. */
  static Future<?> after(long delayMs, Runnable task) {
    return TIMER.schedule(() -> repeatUntilDone(task), delayMs, TimeUnit.MILLISECONDS);
  }

  /** Cancels a timer if it can. Each timer's task must therefore tolerate a needless run. */
  static void cancel(Future<?> timer) {
    try {
      timer.cancel(false);
    } catch (VirtualMachineError e) {
      // Waiting for the timer's lock needs memory.
    }
  }

  /** Sleeps after an error. An interrupt ends the sleep, and is cleared. */
  static void pause(long delayMs) {
    try {
      Thread.sleep(delayMs);
    } catch (InterruptedException | VirtualMachineError e) {
      // The caller tries again earlier.
    }
  }

  /** The JDK wraps some OutOfMemoryErrors in an InternalError, so this catches their superclass. */
  private static void repeatUntilDone(Runnable task) {
    while (true) {
      try {
        task.run();
        return;
      } catch (VirtualMachineError e) {
        pause(STALL_MS);
      }
    }
  }

  /** A pool tries only once to replace a thread that died, which fails while the heap is full. */
  private static Thread timerThread(Runnable worker) {
    Runnable replace = TIMER::prestartCoreThread;
    return daemon(() -> {
      try {
        worker.run();
      } catch (VirtualMachineError e) {
        repeatUntilDone(replace);
      }
    });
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

  /**
   * Runs a task that may include the application's callbacks, and so may block for any time.
   * Without memory or a thread it may not run, and Engine.tend then submits it again.
   */
  static void callBack(Runnable task) {
    try {
      synchronized (task) { // only to keep the carrier; see the class comment
        DUE.add(task);
        CALLBACKS.execute(Threads::runDue);
        watch(1);
      }
    } catch (VirtualMachineError | RejectedExecutionException e) {
      // This thread may be serving another call, which must not fail.
    }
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
    try {
      Runnable oldest = DUE.peek();
      after(STALL_MS, () -> addHelpers(oldest, helpers));
    } catch (VirtualMachineError e) {
      WATCHING.set(false);
      throw e;
    }
  }

  private static void addHelpers(Runnable oldest, int helpers) {
    boolean stalled = oldest != null && DUE.peek() == oldest;
    WATCHING.set(false);
    watch(Math.min(stalled ? 2 * helpers : helpers, HELPERS_MAX));
    try {
      for (int i = 0; stalled && i < helpers; i++) {
        WORKERS.execute(Threads::runDue);
      }
    } catch (VirtualMachineError e) {
      // The next check tries again. Waiting for a thread here would hold up all timers.
    }
  }

  static Thread daemon(Runnable task) {
    Thread thread = new Thread(task, "payledger");
    thread.setDaemon(true);
    return thread;
  }
}
