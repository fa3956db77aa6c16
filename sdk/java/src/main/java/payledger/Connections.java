package payledger;

import java.net.http.HttpClient;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.SSLContext;

/** One generation of connections. They close, with their thread, when the last user has left. */
final class Connections {
  final HttpClient http;
  private final ThreadGroup group = Thread.currentThread().getThreadGroup();
  private final AtomicInteger users = new AtomicInteger(1); // the creator, and requests in flight

  Connections(SSLContext tls) {
    // No callback blocks, so the direct executor is safe, and it saves most thread switches.
    HttpClient.Builder builder = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1)
        .proxy(HttpClient.Builder.NO_PROXY).executor(Runnable::run);
    http = (tls == null ? builder : builder.sslContext(tls)).build();
  }

  Connections acquire() {
    users.incrementAndGet();
    return this;
  }

  void release() {
    if (users.decrementAndGet() == 0) {
      try {
        HttpClient.class.getMethod("shutdownNow").invoke(http);
      } catch (ReflectiveOperationException beforeJava21) {
        interruptSelector();
      }
    }
  }

  /**
   * An HttpClient also closes when its thread is interrupted. The names of both contain the same
   * number. If the thread is not found, the garbage collector closes the HttpClient later.
   */
  private void interruptSelector() {
    String name = http.toString().replaceFirst(".*\\((\\d+)\\)", "HttpClient-$1-SelectorManager");
    Thread[] threads = new Thread[2 * group.activeCount()];
    Arrays.stream(threads, 0, group.enumerate(threads))
        .filter(thread -> thread.getName().equals(name)).forEach(Thread::interrupt);
  }
}
