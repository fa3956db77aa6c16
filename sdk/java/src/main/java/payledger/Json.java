package payledger;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import java.io.IOException;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Function;
import payledger.model.Event;
import payledger.model.PaymentCreateResult;

/** Converts between the protocol's JSON and Java's values. Numbers stay exact. */
final class Json {
  private static final int DEPTH_MAX = 100; // far above any reply of a node; it protects the stack
  private static final JsonNodeFactory NODES = new JsonNodeFactory(true); // keeps trailing zeros
  static final ObjectMapper MAPPER = JsonMapper.builder()
      .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
      .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT) // it would truncate an amount
      .nodeFactory(NODES)
      .defaultPropertyInclusion(
          JsonInclude.Value.construct(JsonInclude.Include.NON_NULL, JsonInclude.Include.ALWAYS))
      .addModule(new SimpleModule()
          .addSerializer(Instant.class, ToStringSerializer.instance)
          .addSerializer(Overdraft.class, ToStringSerializer.instance)
          .addDeserializer(Instant.class, from(json -> instant(json.asText())))
          .addDeserializer(Overdraft.class, from(json -> Overdraft.parse(json.asText())))
          .addDeserializer(Event.class, from(Json::event)))
      .build();
  private static volatile Second lastSecond;

  private record Second(String text, long epoch) {}

  private Json() {}

  static ObjectNode object() {
    return NODES.objectNode();
  }

  /** Reads decimals exactly, which no setting of Jackson does in all of its versions. */
  static JsonNode parse(byte[] text) throws IOException {
    try (JsonParser parser = MAPPER.createParser(text)) {
      parser.nextToken();
      JsonNode value = tree(parser, 0);
      ClientBuilder.check(parser.nextToken() == null, "text follows the JSON value");
      return value;
    }
  }

  private static JsonNode tree(JsonParser parser, int depth) throws IOException {
    if (!parser.hasCurrentToken() || depth > DEPTH_MAX) {
      throw new IOException("the JSON is empty or nested too deeply");
    }
    return switch (parser.currentToken()) {
      case START_OBJECT -> {
        ObjectNode object = object();
        for (String name; (name = parser.nextFieldName()) != null; ) {
          parser.nextToken();
          object.set(name, tree(parser, depth + 1));
        }
        yield object;
      }
      case START_ARRAY -> {
        var array = NODES.arrayNode();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
          array.add(tree(parser, depth + 1));
        }
        yield array;
      }
      case VALUE_NUMBER_INT -> switch (parser.getNumberType()) {
        case INT -> NODES.numberNode(parser.getIntValue());
        case LONG -> NODES.numberNode(parser.getLongValue());
        default -> NODES.numberNode(parser.getBigIntegerValue());
      };
      case VALUE_NUMBER_FLOAT -> decimal(parser.getText());
      case VALUE_TRUE, VALUE_FALSE -> NODES.booleanNode(parser.getBooleanValue());
      case VALUE_NULL -> NODES.nullNode();
      default -> NODES.textNode(parser.getText());
    };
  }

  private static JsonNode decimal(String text) {
    try {
      return NODES.numberNode(new BigDecimal(text));
    } catch (NumberFormatException e) {
      return NODES.textNode(text); // metadata may have an exponent that BigDecimal cannot hold
    }
  }

  static <T> T read(JsonNode json, Class<T> type) {
    return json == null ? null : type == PaymentCreateResult.class
        ? type.cast(Decoders.readPaymentCreateResult(json)) : bind(json, type);
  }

  /** Converts a value in the form that a node sends, and leaves any other to {@link #bind}. */
  static <T> T scalar(JsonNode json, Class<T> type) {
    String text = json.textValue();
    Object value = text;
    if (text == null) {
      value = json.isBoolean() ? json.booleanValue()
          : json.isInt() || json.isLong() ? json.longValue() : null;
    } else if (type == BigInteger.class) {
      value = new BigInteger(text);
    } else if (type == Instant.class) {
      value = instant(text);
    } else if (type == UUID.class && text.length() == 36) {
      value = UUID.fromString(text);
    }
    return type.isInstance(value) ? type.cast(value) : bind(json, type);
  }

  static <T> List<T> list(JsonNode json, Function<JsonNode, T> convert) {
    ClientBuilder.check(json.isArray() || json.isNull(), "not an array");
    List<T> items = new ArrayList<>(json.size());
    json.forEach(item -> items.add(convert.apply(item)));
    return json.isNull() ? null : items;
  }

  /** Instant.parse is slow, so it runs once for all times within the same second. */
  private static Instant instant(String text) {
    if (text.length() != 30 || text.charAt(19) != '.' || !text.endsWith("Z")) {
      return Instant.parse(text);
    }
    Second second = lastSecond;
    if (second == null || !text.startsWith(second.text)) {
      lastSecond = second = new Second(text.substring(0, 19), Instant.parse(text).getEpochSecond());
    }
    return Instant.ofEpochSecond(second.epoch, Integer.parseUnsignedInt(text, 20, 29, 10));
  }

  static <T> T bind(JsonNode json, Class<T> type) {
    try {
      synchronized (json) { // Jackson 2.17 and later can wait for a lock here; see Threads
        return MAPPER.treeToValue(json, type);
      }
    } catch (IOException e) {
      throw new IllegalArgumentException("not a " + type.getSimpleName() + ": " + e, e);
    }
  }

  static byte[] write(Object value) {
    try {
      return MAPPER.writeValueAsBytes(value);
    } catch (IOException e) {
      throw new IllegalArgumentException("the parameters cannot be written as JSON: " + e, e);
    }
  }

  private static Event event(JsonNode json) {
    String type = json.path("type").asText();
    return Api.EVENTS.containsKey(type) ? read(json, Api.EVENTS.get(type))
        : new Event.Unknown(json.path("cursor").asText(), type, json.path("seq").asLong(),
            json.path("term").asLong(), read(json.get("time"), Instant.class), json);
  }

  private static <T> JsonDeserializer<T> from(Function<JsonNode, T> convert) {
    return new JsonDeserializer<>() {
      @Override
      public T deserialize(JsonParser parser, DeserializationContext context) throws IOException {
        return convert.apply(context.readTree(parser));
      }
    };
  }
}
