package payledger;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.math.BigInteger;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import payledger.model.Event;
import payledger.model.EventListResult;
import payledger.model.FollowParams;

/** Runs the Java library for the conformance suite: JSON lines of commands and answers. */
final class Driver {
  private static final Map<String, Client> CLIENTS = new HashMap<>();
  private static final Map<String, AtomicInteger> RETRIES = new HashMap<>();
  private static final Map<String, List<CompletableFuture<?>>> TAGGED = new HashMap<>();
  private static final BlockingQueue<String> WARNINGS = new LinkedBlockingQueue<>();

  private Driver() {}

  public static void main(String[] arguments) throws Exception {
    java.util.logging.Logger.getLogger("").getHandlers()[0].setFilter(
        record -> !WARNINGS.add(record.getMessage()));
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      JsonNode command = Json.MAPPER.readTree(line);
      Callable<?> rest = begin(command);
      Threads.daemon(() -> {
        byte[] answer = Json.write(outcome(rest).set("number", command.get("number")));
        System.out.println(new String(answer, UTF_8));
      }).start();
    }
  }

  /** Does what must happen in the order of the commands, and returns the rest. */
  private static Callable<?> begin(JsonNode command) {
    String name = command.path("client").asText();
    Client client = CLIENTS.get(name);
    try {
      return switch (command.get("op").asText()) {
        case "open" -> open(name, command.get("options"), command.get("own"))::toString;
        case "calls" -> calls(client, command.get("calls"), command.get("width").asInt());
        case "iterate" -> () -> iterate(client, command);
        case "scale" -> () -> client.scale(command.get("code").asText());
        case "stretch" -> () -> System.setProperty("attemptFactor", command.get("factor").asText());
        case "pretend" -> () -> pretend(client.engine, command);
        case "measuring" -> () -> {
          synchronized (client.engine) {
            return client.engine.steering.survey != null;
          }
        };
        case "measured" -> () -> {
          synchronized (client.engine) {
            return client.engine.steering.hasMeasured();
          }
        };
        case "retries" -> RETRIES.get(name)::get;
        case "warnings" -> () -> {
          List<String> found = new ArrayList<>();
          WARNINGS.drainTo(found);
          return found;
        };
        case "close" -> java.util.concurrent.Executors.callable(client::close);
        case "cancel" -> {
          command.get("tags").forEach(tag -> TAGGED.get(tag.asText()).forEach(f -> f.cancel(true)));
          yield () -> null;
        }
        default -> () -> {
          ArrayNode outcomes = Json.MAPPER.createArrayNode();
          for (JsonNode input : command.get("inputs")) {
            outcomes.add(outcome(() -> apply(command.get("name").asText(), input)));
          }
          return outcomes;
        };
      };
    } catch (Exception e) {
      return () -> {
        throw e;
      };
    }
  }

  /** Stops the clock of the client's steering, and replaces the measured round trips. */
  private static Object pretend(Engine engine, JsonNode command) {
    synchronized (engine) {
      engine.steering.clock = seconds(command.get("now"))::toMillis;
      engine.steering.measure = survey -> {
        List<Survey.Reading> readings = survey.run(engine.nodes, engine.transport.tls, 60_000);
        for (int i = 0; i < readings.size(); i++) {
          if (readings.get(i).ready()) {
            readings.get(i).tripMs = command.get("trips").get(i).asDouble();
          }
        }
        return readings;
      };
    }
    return null;
  }

  private static Duration seconds(JsonNode count) {
    return Duration.ofMillis(Math.round(count.asDouble() * 1000));
  }

  private static Client open(String name, JsonNode options, JsonNode own) {
    AtomicInteger count = new AtomicInteger();
    RETRIES.put(name, count);
    ClientBuilder builder = own == null
        ? Client.builder().key(options.has("key") ? options.get("key").textValue() : "")
        : Client.withKey(own.get(0).textValue());
    CLIENTS.put(name, builder.nodes(Json.read(options.get("nodes"), String[].class))
        .ca(options.path("ca").textValue()).inOrder(options.path("in_order").asBoolean())
        .timeout(seconds(options.get("timeout"))).coalesce(options.path("coalesce").asBoolean(true))
        .onRetry(retry -> {
          count.incrementAndGet();
          throw new IllegalStateException("a faulty hook must not fail the call");
        }).build());
    return CLIENTS.get(name);
  }

  /** Calls that run one after another use the blocking methods, and others the futures. */
  private static Callable<?> calls(Client client, JsonNode calls, int width) throws Exception {
    List<Callable<?>> waits = new ArrayList<>();
    synchronized (client.engine) { // so that a case knows which payments share a request
      for (JsonNode call : calls) {
        if (width < calls.size()) {
          waits.add(() -> invoke(client, call, ""));
        } else {
          CompletableFuture<?> future = (CompletableFuture<?>) invoke(client, call, "Async");
          TAGGED.computeIfAbsent(call.path("tag").asText(), tag -> new ArrayList<>()).add(future);
          waits.add(future::get);
        }
      }
    }
    return () -> waits.stream().map(Driver::outcome).toList();
  }

  private static Object iterate(Client client, JsonNode command) throws Exception {
    Listing<?, ?> listing = (Listing<?, ?>) invoke(client, command.get("call"), "");
    List<Object> items = new ArrayList<>();
    for (Object item : command.get("pages").asBoolean() ? listing.pages() : listing) {
      items.add(item instanceof EventListResult page ? Map.of("events", page.events().stream()
          .map(event -> event instanceof Event.Unknown other ? other.json() : event).toList())
          : item);
      if (items.size() == command.get("take").asInt()) {
        break;
      }
    }
    return items;
  }

  /** Calls the generated method, with parameters that the generated setters have filled. */
  private static Object invoke(Client shared, JsonNode call, String suffix) throws Exception {
    Client client = call.has("timeout") ? shared.withTimeout(seconds(call.get("timeout"))) : shared;
    String method = call.get("method").asText();
    ObjectNode fields = (ObjectNode) call.get("params");
    if (call.has("raw")) {
      return suffix.isEmpty() ? client.call(method, fields) : client.callAsync(method, fields);
    } else if (method.equals("follow")) {
      FollowParams params = (FollowParams) params(method, fields);
      return call.has("timeout") ? client.follow(params, seconds(call.get("timeout")))
          : client.follow(params);
    }
    String[] words = method.split("\\.");
    Object target = words.length == 1 ? client : Client.class.getMethod(words[0]).invoke(client);
    String name = camel(words[words.length - 1]) + suffix;
    if (fields.isEmpty()) {
      return target.getClass().getMethod(name).invoke(target);
    }
    Params params = params(method, fields);
    Object result = target.getClass().getMethod(name, params.getClass()).invoke(target, params);
    if (call.has("mutate")) {
      params.set("metadata", Map.of("changed", true));
    }
    return result;
  }

  private static String camel(String name) {
    return Pattern.compile("[._](.)").matcher(name).replaceAll(m -> m.group(1).toUpperCase());
  }

  private static Params params(String method, ObjectNode fields) throws Exception {
    Class<?> type = Class.forName("payledger.model." + camel("_" + method) + "Params");
    Params params = (Params) type.getConstructor().newInstance();
    for (String field : (Iterable<String>) fields::fieldNames) {
      JsonNode value = fields.get(field);
      if (field.equals("max") && value.asText().equals("unlimited")) {
        type.getMethod("unlimited").invoke(params);
        continue;
      }
      Method setter = List.of(type.getMethods()).stream()
          .filter(one -> one.getName().equals(camel(field)) && one.getParameterCount() == 1)
          .filter(one -> (one.getParameterTypes()[0] == long.class) == value.isNumber())
          // The order of getMethods varies between runs, and varargs reject a null array.
          .filter(one -> !(one.isVarArgs() && value.isNull()))
          .findFirst().orElseThrow(() -> new NoSuchMethodException(field));
      setter.invoke(params, Json.MAPPER.<Object>convertValue(
          value, Json.MAPPER.constructType(setter.getGenericParameterTypes()[0])));
    }
    return params;
  }

  private static Object apply(String name, JsonNode input) {
    String first = input.path(0).asText();
    return switch (name) {
      case "parse_amount" -> Amounts.parse(first, input.get(1).asInt());
      case "format_amount" -> Amounts.format(new BigInteger(first), input.get(1).asInt());
      case "id_from" -> Ids.idFrom(UUID.fromString(first), input.get(1).asText());
      case "new_id" -> Ids.newId();
      default -> Json.read(input.get(0), Event.class).isFinalRefusal();
    };
  }

  private static ObjectNode outcome(Callable<?> action) {
    try {
      return Json.object().putPOJO("value", action.call());
    } catch (Exception e) {
      return describe(e);
    }
  }

  private static ObjectNode describe(Throwable error) {
    if (error instanceof ExecutionException || error instanceof InvocationTargetException) {
      return describe(error.getCause());
    }
    StringWriter shown = new StringWriter();
    error.printStackTrace(new PrintWriter(shown));
    ObjectNode found = Json.object().put("message", String.valueOf(error.getMessage()))
        .put("leaks", Pattern.compile("plk1_\\w").matcher(shown.toString()).find());
    if (error instanceof LedgerException failed) {
      found.put("code", failed.code()).putPOJO("data", failed.data()).putPOJO("id", failed.id());
      found.putPOJO("result", failed instanceof PendingException one ? one.result() : null);
      if (failed.getCause() instanceof LedgerException) {
        found.set("cause", describe(failed.getCause()));
      }
      return found.put("error", failed.getClass().getSimpleName().replace("Exception", ""));
    }
    return found.put("error", error instanceof CancellationException ? "Cancelled"
        : error instanceof IllegalArgumentException ? "ValueError" : "DriverError " + shown);
  }
}
