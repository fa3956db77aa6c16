import com.sun.management.OperatingSystemMXBean;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import payledger.Client;
import payledger.Ids;
import payledger.model.PayParams;

/** The runs of bench/clients in Java, with a thread for each caller. */
final class Clients {
  private static final double COMPILING_SHARE_MAX = 0.1;

  private Clients() {}

  public static void main(String[] arguments) throws Exception {
    List<Client> clients = Stream.of(false, true).map(coalesce -> Client.builder()
        .nodes(arguments[0]).key("").coalesce(coalesce).timeout(Duration.ofMinutes(2)).build())
        .toList();
    int callers = Integer.parseInt(arguments[1]);
    var system = ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class);
    var compiler = ManagementFactory.getCompilationMXBean();
    ExecutorService threads = Executors.newFixedThreadPool(callers, task -> {
      Thread thread = new Thread(task);
      thread.setDaemon(true); // so that a failure ends the program
      return thread;
    });
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      Client client = clients.get(Integer.parseInt(line.split(" ")[0]));
      long nanos = (long) (Double.parseDouble(line.split(" ")[1]) * 1e9);
      long compiledMs = compiler.getTotalCompilationTime();
      long begin = system.getProcessCpuTime(); // it includes the compiler and the collector
      long end = System.nanoTime() + nanos;
      Callable<Long> caller = () -> {
        long paid = 0;
        do {
          client.pay(new PayParams().id(Ids.newId()).debit("bank").credit("shop").amount(1));
          paid++;
        } while (System.nanoTime() - end < 0);
        return paid;
      };
      long count = 0;
      for (Future<Long> paid : threads.invokeAll(Collections.nCopies(callers, caller))) {
        count += paid.get();
      }
      double micros = (system.getProcessCpuTime() - begin) / 1e3 / count;
      boolean compiling =
          (compiler.getTotalCompilationTime() - compiledMs) * 1e6 > COMPILING_SHARE_MAX * nanos;
      System.out.println(micros + (compiling ? " compiling" : ""));
    }
  }
}
