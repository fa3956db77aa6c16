package payledger;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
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
import java.time.Instant;
import java.util.function.Function;
import payledger.model.Event;

/** Converts between the protocol's JSON and Java's values. Numbers stay exact. */
final class Json {
  static final ObjectMapper MAPPER = JsonMapper.builder()
      .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
      .nodeFactory(new JsonNodeFactory(true))
      .defaultPropertyInclusion(
          JsonInclude.Value.construct(JsonInclude.Include.NON_NULL, JsonInclude.Include.ALWAYS))
      .addModule(new SimpleModule()
          .addSerializer(Instant.class, ToStringSerializer.instance)
          .addSerializer(Overdraft.class, ToStringSerializer.instance)
          .addDeserializer(Instant.class, from(json -> Instant.parse(json.asText())))
          .addDeserializer(Overdraft.class, from(json -> Overdraft.parse(json.asText())))
          .addDeserializer(Event.class, from(Json::event)))
      .build();

  private Json() {}

  static ObjectNode object() {
    return MAPPER.createObjectNode();
  }

  /** Reads decimals exactly. USE_BIG_DECIMAL_FOR_FLOATS would turn 1e999 into infinity. */
  static JsonNode parse(byte[] text) throws IOException {
    return MAPPER.readValue(new JsonParserDelegate(MAPPER.createParser(text)) {
      @Override
      public NumberType getNumberType() throws IOException {
        return isExpectedNumberIntToken() ? super.getNumberType() : NumberType.BIG_DECIMAL;
      }
    }, JsonNode.class);
  }

  static <T> T read(JsonNode json, Class<T> type) {
    try {
      return MAPPER.treeToValue(json, type);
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
