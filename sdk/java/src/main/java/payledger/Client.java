package payledger;

import static payledger.ClientBuilder.check;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.URI;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Function;
import payledger.model.ErrorCode;
import payledger.model.Event;
import payledger.model.EventListResult;
import payledger.model.FollowParams;
import payledger.model.PaymentBatchResult;
import payledger.model.PaymentCreateResult;
import payledger.model.PaymentGetParams;

/**
 * A thread-safe client of one cluster. Create one and share it, because only the payments of one
 * client are coalesced. Calls fail with a {@link LedgerException}. Interrupting a thread or
 * cancelling a future stops the wait, not the payment: the outcome of a cancelled write is unknown.
 */
public final class Client extends Api implements AutoCloseable {
  private static final int PAGE_ROWS = 1_000;
  private static final Duration FOR_EVER = ChronoUnit.FOREVER.getDuration();

  /** A failed attempt, counted from 1, and the wait before the next one. */
  public record Retry(String method, URI node, int attempt, String reason, long waitMs) {}

  final Engine engine;
  private final Duration timeout;

  Client(Engine engine, Duration timeout) {
    check(timeout.compareTo(Duration.ZERO) > 0, "the timeout must be greater than 0");
    this.engine = engine;
    this.timeout = timeout;
  }

  /** Starts with the options in PAYLEDGER_NODES, PAYLEDGER_KEY and PAYLEDGER_CA. */
  public static ClientBuilder builder() {
    return new ClientBuilder();
  }

  /** Like {@link #builder}, with this API key. A null or empty key is rejected. */
  public static ClientBuilder withKey(String key) {
    check(key != null && !key.isBlank(),
        "the key is empty; withKey does not fall back to PAYLEDGER_KEY");
    return builder().key(key);
  }

  /** A view of this client with another deadline for each call. Closing either closes both. */
  public Client withTimeout(Duration timeout) {
    return new Client(engine, timeout);
  }

  /** Calls any method, also one that is newer than this library, with the protocol's JSON. */
  public JsonNode call(String method, ObjectNode params) {
    return await(raw(method, params), JsonNode.class, Mode.PLAIN);
  }

  /** Like {@link #call}, without blocking. */
  public CompletableFuture<JsonNode> callAsync(String method, ObjectNode params) {
    return later(raw(method, params), JsonNode.class, Mode.PLAIN, new CompletableFuture<>(), null);
  }

  /** The number of decimals of a currency. The result is cached. */
  public int scale(String code) {
    if (!engine.scales.containsKey(code)) {
      currency().list().forEach(currency -> engine.scales.put(currency.code(), currency.scale()));
    }
    if (!engine.scales.containsKey(code)) {
      throw new RefusedException(
          "the ledger has no currency " + code, ErrorCode.CURRENCY_NOT_FOUND, null, null, null);
    }
    return engine.scales.get(code);
  }

  /**
   * Yields each event once and in order, across failovers, until the client is closed. Outages are
   * retried for ever. Store the cursor in the same transaction as the effects of its events.
   */
  public Listing<Event, EventListResult> follow(FollowParams params) {
    return follow(params, FOR_EVER);
  }

  /** Like {@link #follow(FollowParams)}, but throws if no node answers for {@code maxOutage}. */
  public Listing<Event, EventListResult> follow(FollowParams params, Duration maxOutage) {
    ObjectNode first = paged(params);
    check(first.has("from") || first.has("cursor"),
        "follow needs from or cursor; from(0) starts at the first event");
    check(maxOutage.compareTo(Duration.ZERO) > 0, "maxOutage must be greater than 0");
    return new Listing<>(() -> {
      ObjectNode fields = first.deepCopy();
      if (engine.closed) {
        throw new UnavailableException("the client is closed", "closed", null, null, null);
      }
      return () -> poll(fields, true, maxOutage);
    }, EventListResult::events, () -> engine.closed);
  }

  /** Ends follow loops, rejects new calls, and waits for running calls. */
  @Override
  public void close() {
    engine.close();
  }

  @Override
  public String toString() {
    return "payledger.Client" + engine.nodes;
  }

  @Override
  <T> T invoke(String method, Params params, Class<T> type, Mode mode) {
    ObjectNode fields = fields(params, mode);
    while (true) {
      Call call = new Call(method, fields, timeout);
      T result = await(call, type, mode);
      if (mode == Mode.RAISED && result instanceof PaymentCreateResult raise && raise.replayed()) {
        confirm(raise);
      }
      if (mode != Mode.CONTINUED || !advance(call, fields)) {
        return result;
      }
    }
  }

  @Override
  <T> CompletableFuture<T> invokeAsync(String method, Params params, Class<T> type, Mode mode) {
    ObjectNode fields = fields(params, mode);
    return later(new Call(method, fields, timeout), type, mode, new CompletableFuture<>(), fields);
  }

  @Override
  <R, P> Listing<R, P> listing(
      String method, Params params, Class<P> type, Function<P, List<R>> rows) {
    ObjectNode first = paged(params);
    return new Listing<>(() -> {
      ObjectNode fields = first.deepCopy();
      boolean[] more = {true};
      return () -> {
        Call call = new Call(method, fields, timeout);
        P page = more[0] ? await(call, type, Mode.PLAIN) : null;
        more[0] = page != null && advance(call, fields);
        return page;
      };
    }, rows, () -> false);
  }

  /** Looks the hold up after the replay of a raise, whose result says nothing about the hold. */
  private void confirm(PaymentCreateResult raise) {
    String status;
    try {
      status = payment().get(new PaymentGetParams().id(raise.original())).status();
    } catch (LedgerException e) {
      throw new OutcomeUnknownException("payment.create", raise.id(), false, e);
    }
    Wrappers.requireHeld(raise, status);
  }

  /** A call serialises its fields at once, so only further pages need a copy. */
  private ObjectNode fields(Params params, Mode mode) {
    ObjectNode fields = params == null ? Json.object() : params.checked();
    return mode == Mode.CONTINUED ? fields.deepCopy()
        : mode == Mode.TALLIED ? Wrappers.withStatuses(fields) : fields;
  }

  private ObjectNode paged(Params params) {
    return Json.object().put("limit", PAGE_ROWS).setAll(fields(params, Mode.CONTINUED));
  }

  /** Copies the cursor of a finished call into the fields, and returns whether a page follows. */
  private static boolean advance(Call call, ObjectNode fields) {
    JsonNode page = call.done.join();
    fields.set("cursor", page.get("cursor"));
    return page.hasNonNull("cursor") && !page.path("end").asBoolean();
  }

  private Call raw(String method, ObjectNode params) {
    check(!method.matches("session\\.login|event\\.(un)?subscribe"),
        "%s cannot be called directly; use the option key or follow()", method);
    return new Call(method, params, timeout);
  }

  /**
   * Returns the next page, or null once the client is closed. A quiet ledger is no outage:
   * maxOutage starts when a poll fails, and then applies to a request that does not wait.
   */
  private EventListResult poll(ObjectNode fields, boolean wait, Duration maxOutage) {
    Call call = new Call("event.list", fields.put("wait", wait), wait ? FOR_EVER : maxOutage);
    call.follows = true;
    call.once = wait && !maxOutage.equals(FOR_EVER);
    try {
      EventListResult page = await(call, EventListResult.class, Mode.PLAIN);
      advance(call, fields);
      return page;
    } catch (UnavailableException e) {
      if (engine.closed) {
        return null;
      } else if (!call.once) {
        throw e;
      }
      return poll(fields, false, maxOutage);
    }
  }

  private <T> T await(Call call, Class<T> type, Mode mode) {
    try {
      call.await(engine);
      return outcome(call, type, mode); // before resume(), so that a next payment is in time
    } catch (LedgerException e) {
      e.fillInStackTrace(); // it should show the caller
      throw e;
    } finally {
      engine.resume(call);
    }
  }

  private <T> CompletableFuture<T> later(
      Call call, Class<T> type, Mode mode, CompletableFuture<T> future, ObjectNode fields) {
    call.callback = () -> {
      if (!call.collect()) {
        return;
      }
      try {
        T result = outcome(call, type, mode);
        if (mode == Mode.CONTINUED && advance(call, fields)) {
          later(new Call(call.method, fields, timeout), type, mode, future, fields);
        } else if (mode == Mode.RAISED && result instanceof PaymentCreateResult raise
            && raise.replayed()) {
          confirm(raise); // a task of Threads.callBack may block
          future.complete(result);
        } else {
          future.complete(result);
        }
      } catch (RuntimeException | Error e) {
        fail(future, call, e);
      }
    };
    engine.start(call).released.thenRun(() -> Threads.callBack(call.callback));
    future.whenComplete((result, error) -> {
      if (!call.ended()) {
        engine.abort(call, "aborted", "the future was cancelled");
      }
    });
    return future;
  }

  /** Nothing else would complete the future, so this waits for memory if necessary. */
  private static void fail(CompletableFuture<?> future, Call call, Throwable error) {
    while (true) {
      try {
        future.completeExceptionally(error instanceof Error ? call.undecoded(error) : error);
        return;
      } catch (VirtualMachineError e) {
        Threads.pause(Threads.STALL_MS);
      }
    }
  }

  /** Returns the result of a call that has ended, or throws its error. */
  private <T> T outcome(Call call, Class<T> type, Mode mode) {
    T result;
    try {
      JsonNode json = call.done.join();
      result = Json.read(mode == Mode.TALLIED ? Wrappers.tallied(json, call.atomic) : json, type);
    } catch (CompletionException e) {
      throw (LedgerException) e.getCause();
    } catch (RuntimeException e) {
      throw call.undecoded(e);
    }
    if (call.warns && call.done.join().path("provisional").asBoolean()) {
      engine.warn(call.method + ": " + call.done.join().path("warning").asText());
    }
    if (result instanceof PaymentCreateResult paid) {
      Wrappers.check(mode, paid);
    } else if (call.atomic && result instanceof PaymentBatchResult batch && !batch.ended().isEmpty()) {
      engine.warn("an atomic batch resent a hold that has ended; see the result's ended()");
    }
    Wrappers.requireActive(call.method, call.done.join());
    return result;
  }
}
