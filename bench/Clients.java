import com.sun.management.OperatingSystemMXBean;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import payledger.Client;
import payledger.Ids;
import payledger.model.PayParams;

/** One run of bench/clients in Java, with a thread a caller. Prints CPU microseconds per payment. */
final class Clients {
  private static final int WARM_UP_RUNS_MAX = 30;
  private static final int WARM_UP_PAYMENTS = 100_000;
  private static final double COMPILING_SHARE_MAX = 0.1;

  private Clients() {}

  public static void main(String[] arguments) throws Exception {
    Client client = Client.builder().nodes(arguments[0]).key("").coalesce(arguments[1].equals("1"))
        .timeout(Duration.ofMinutes(2)).build();
    long nanos = (long) (Double.parseDouble(arguments[2]) * 1e9);
    int callers = Integer.parseInt(arguments[3]);
    var system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    var compiler = ManagementFactory.getCompilationMXBean();
    ExecutorService threads = Executors.newFixedThreadPool(callers, task -> {
      Thread thread = new Thread(task);
      thread.setDaemon(true); // so that a failure ends the program
      return thread;
    });
    double micros = 0;
    long total = 0;
    // The warm-up lasts until the JIT compiler has nearly finished. Its CPU time is included.
    for (int run = 0, quiet = 0; run <= WARM_UP_RUNS_MAX && quiet < 2; run++) {
      long compiling = compiler.getTotalCompilationTime();
      long begin = system.getProcessCpuTime();
      long end = System.nanoTime() + nanos;
      Callable<Long> caller = () -> {
        long paid = 0;
        for (; System.nanoTime() - end < 0; paid++) {
          client.pay(new PayParams().id(Ids.newId()).debit("bank").credit("shop").amount(1));
        }
        return paid;
      };
      long count = 0;
      for (Future<Long> paid : threads.invokeAll(Collections.nCopies(callers, caller))) {
        count += paid.get();
      }
      micros = (system.getProcessCpuTime() - begin) / 1e3 / count;
      compiling = compiler.getTotalCompilationTime() - compiling;
      total += count;
      quiet = total >= WARM_UP_PAYMENTS && compiling * 1e6 < COMPILING_SHARE_MAX * nanos ? quiet + 1 : 0;
    }
    System.out.println(micros);
  }
}
