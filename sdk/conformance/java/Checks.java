package checks;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import java.util.stream.IntStream;
import payledger.*;
import payledger.model.*;
import payledger.testing.TestLedger;

/** Tests what is particular to Java. It closes nothing, so it also shows that the JVM exits. */
final class Checks {
  private Checks() {}

  public static void main(String[] arguments) throws Exception {
    // With few cores, CompletableFuture would not use the common pool.
    System.setProperty("java.util.concurrent.ForkJoinPool.common.parallelism", "4");
    DecoderChecks.run();
    ThreadChecks.run();
    Client client = TestLedger.start().client().withTimeout(Duration.ofMinutes(2));
    client.currency().create(new CurrencyCreateParams().code("EUR").scale(2));
    for (String id : List.of("bank", "shop")) {
      client.account().open(
          new AccountOpenParams().id(id).currency("EUR").overdraft(Overdraft.UNLIMITED));
    }
    badInputSendsNothing(client);
    aStoredPaymentIsReplayed(client);
    callbacksMayBlock(client);
    restoringRejectsAnotherKind();
    decimalsAreNeverRounded();
    tasksOfTheCommonPoolMayBlock(client.withTimeout(Duration.ofSeconds(20)));
    callersThatLeaveHoldUpNoOthers(client);
    aLackOfThreadsFailsOnlyItsCall(client);
    everyNumberInMetadataCanBeRead(client);
    anInterruptedWriteIsUnknown();
    aProvisionalResultGetsOneWarning(client);
    fails(IOException.class, "set PAYLEDGERD", () -> TestLedger.start("/nonexistent/payledgerd"));
    fails(IOException.class, "exited at start", () -> TestLedger.start("/bin/false"));
    fails(IllegalArgumentException.class, "PAYLEDGER_CA: cannot read none.pem",
        Client.builder().nodes("localhost:1")::build);
    try (TestLedger other = TestLedger.start()) {
      String key = Ids.newKey();
      other.client().user().create(
          new UserCreateParams().id("a").role(UserRole.ADMIN).accounts("*").fingerprint(Ids.fingerprint(key)));
      equal(0L, Client.builder().nodes(other.url()).key(key).build().ledger().info().payments());
    }
  }

  private static PayParams payment() {
    return new PayParams().id(Ids.newId()).debit("bank").credit("shop").amount(5);
  }

  private static void equal(Object expected, Object found) {
    if (!expected.equals(found)) {
      throw new AssertionError("expected " + expected + ", found " + found);
    }
  }

  private static void fails(Class<?> type, String says, Callable<?> action) {
    try {
      throw new AssertionError("expected " + says + ", found " + action.call());
    } catch (Exception e) {
      if (!type.isInstance(e) || !e.getMessage().contains(says)) {
        throw new AssertionError("expected " + says, e);
      }
    }
  }

  private static void badInputSendsNothing(Client client) {
    Class<?> bad = IllegalArgumentException.class;
    fails(bad, "field id", () -> client.pay(payment().id(null)));
    fails(bad, "hold_seconds", () -> client.reserve(new ReserveParams(payment().toJson())));
    fails(bad, "4 MiB", () -> client.payAsync(payment().reference("x".repeat(4 << 20))));
    fails(bad, "UUID", () -> client.call("payment.create", payment().toJson().put("id", "order")));
    fails(bad, "option key", () -> client.call("session.login", payment().toJson()));
    fails(bad, "cursor", () -> client.follow(new FollowParams()));
    fails(NullPointerException.class, "amount", () -> new RefundAmountParams().amount(null));
    fails(RefusedException.class, "amount",
        () -> client.pay(new PayParams(payment().toJson().put("amount", 19.99))));
    Thread.currentThread().interrupt();
    fails(UnavailableException.class, "interrupted", () -> client.pay(payment()));
    equal(true, Thread.interrupted());
    equal(0L, client.ledger().info().payments());
  }

  private static void aStoredPaymentIsReplayed(Client client) throws IOException {
    Condition condition = new Condition().account("shop").min(0);
    PayParams params = payment().validUntil(Instant.now().plusSeconds(3600)).conditions(condition)
        .metadata(Map.of("order", Long.MAX_VALUE));
    client.pay(params);
    ObjectNode stored = (ObjectNode) new ObjectMapper().readTree(params.toJson().toString());
    equal(true, client.pay(new PayParams(stored)).replayed());
    equal(List.of(condition), client.payment().get(new PaymentGetParams().id(params.id())).conditions());
  }

  private static void restoringRejectsAnotherKind() {
    Class<?> bad = IllegalArgumentException.class;
    RefundAmountParams refund = new RefundAmountParams().id(Ids.newId()).refund(Ids.newId());
    fails(bad, "needs an amount", refund::toBatchItem);
    ObjectNode stored = refund.amount(5).toJson();
    equal(stored, new RefundAmountParams(stored).toSimulatedItem().toJson());
    fails(bad, "field refund", () -> new PayParams(stored));
    fails(bad, "field lower", () -> new PayParams(payment().toJson().put("lower", "x")));
    fails(bad, "field amount", () -> new RefundAllParams(stored));
    fails(bad, "field hold_seconds", () -> new PayParams(payment().toJson().put("hold_seconds", 9)));
  }

  private static void decimalsAreNeverRounded() {
    Class<?> bad = IllegalArgumentException.class;
    equal(BigInteger.valueOf(100_000), Amounts.fromDecimal(new BigDecimal("1E+3"), 2));
    equal(new BigDecimal("19.90"), Amounts.toDecimal(BigInteger.valueOf(1990), 2));
    fails(bad, "decimals", () -> Amounts.fromDecimal(new BigDecimal(19.99), 2));
    fails(bad, "too large", () -> Amounts.fromDecimal(new BigDecimal("1E+999999999"), 2));
  }

  private static void callbacksMayBlock(Client client) {
    IntStream.range(0, 40).mapToObj(i -> client.payAsync(payment()).thenRun(() -> client.pay(payment())))
        .toList().forEach(CompletableFuture::join);
    equal(BigInteger.valueOf(5 * 81),
        client.account().statement(new AccountStatementParams().id("shop").limit(7)).stream()
            .map(StatementLine::credits).reduce(BigInteger.ZERO, BigInteger::add));
  }

  private static void tasksOfTheCommonPoolMayBlock(Client client) throws Exception {
    Runnable payTwice = () -> IntStream.range(0, 2).forEach(i -> client.pay(payment()));
    CompletableFuture.supplyAsync(() -> IntStream.range(0, 40)
        .mapToObj(i -> CompletableFuture.runAsync(payTwice)).toArray(CompletableFuture<?>[]::new))
        .thenCompose(CompletableFuture::allOf).get(15, TimeUnit.SECONDS);
  }

  private static void callersThatLeaveHoldUpNoOthers(Client client) throws Exception {
    List<FutureTask<?>> callers = new ArrayList<>();
    List<Thread> threads = new ArrayList<>();
    for (int i = 0; i < 32; i++) {
      callers.add(new FutureTask<>(() -> IntStream.range(0, 30).forEach(j -> {
        PayParams params = payment();
        try {
          equal(params.id(), client.pay(params).id());
        } catch (LedgerException e) {
          equal(true, Thread.interrupted());
        }
      }), null));
      threads.add(new Thread(callers.get(i)));
      threads.get(i).setDaemon(true);
      threads.get(i).start();
    }
    for (int i = 0; i < 200; i++) {
      threads.get(i % 16).interrupt();
      Thread.sleep(1);
    }
    for (FutureTask<?> caller : callers) {
      caller.get(60, TimeUnit.SECONDS);
    }
    ForkJoinPool full = new ForkJoinPool(1, ForkJoinPool.defaultForkJoinWorkerThreadFactory, null,
        false, 1, 1, 1, null, 1, TimeUnit.SECONDS);
    CompletableFuture.runAsync(() -> client.pay(payment()), full).join();
    client.pay(payment());
  }

  private static void aLackOfThreadsFailsOnlyItsCall(Client client) throws Exception {
    var field = Class.forName("payledger.Threads").getDeclaredField("WORKERS");
    field.setAccessible(true);
    ThreadPoolExecutor pool = (ThreadPoolExecutor) field.get(null);
    var factory = pool.getThreadFactory();
    pool.setThreadFactory(task -> {
      throw new OutOfMemoryError("unable to create native thread");
    });
    pool.setKeepAliveTime(1, TimeUnit.MILLISECONDS);
    while (pool.getPoolSize() > 0) {
      Thread.sleep(5);
    }
    try {
      throw new AssertionError(client.withTimeout(Duration.ofMillis(100)).pay(payment()));
    } catch (UnavailableException e) {
      pool.setThreadFactory(factory);
    }
    client.pay(payment());
  }

  private static void everyNumberInMetadataCanBeRead(Client client) {
    String numbers = "[1.50,0.12345678901234567890123,123456789012345678901234567890,%s]";
    ObjectNode fields = payment().toJson();
    fields.putObject("metadata").putRawValue("n", new RawValue(numbers.formatted("1e99999999999")));
    long seq = client.pay(new PayParams(fields)).seq();
    Event event = client.event().list(new EventListParams().from(seq - 1)).iterator().next();
    equal(numbers.formatted("\"1e99999999999\""), ((PaymentEvent) event).metadata().get("n").toString());
  }

  private static void anInterruptedWriteIsUnknown() throws Exception {
    try (ServerSocket silent = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      Client client = Client.builder().nodes("http://127.0.0.1:" + silent.getLocalPort())
          .timeout(Duration.ofMinutes(2)).build();
      FutureTask<Boolean> paying = new FutureTask<>(() -> {
        fails(OutcomeUnknownException.class, "interrupted", () -> client.pay(payment()));
        return Thread.interrupted();
      });
      Thread thread = new Thread(paying);
      thread.start();
      for (int last = -1; last != '}'; ) { // an attempt may time out before it sends its body
        Socket socket = silent.accept();
        do {
          last = socket.getInputStream().read();
        } while (last != '}' && last != -1);
      }
      thread.interrupt();
      equal(true, paying.get());
    }
  }

  private static void aProvisionalResultGetsOneWarning(Client client) {
    List<String> warnings = new ArrayList<>();
    Logger.getLogger("").getHandlers()[0].setFilter(record -> !warnings.add(record.getMessage()));
    AccountGetParams params = new AccountGetParams().id("shop").at(Instant.parse("2200-01-01T00:00:00Z"));
    client.account().get(params);
    String warning = client.account().get(params).warning();
    client.account().get(params.at(Instant.parse("2200-01-02T00:00:00Z")).finalOnly(false));
    equal(List.of("account.get: " + warning), warnings);
    fails(RefusedException.class, "not reached", () -> client.account().get(params.finalOnly(true)));
  }
}
