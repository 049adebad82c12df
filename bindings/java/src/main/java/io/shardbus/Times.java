package io.shardbus;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.std.StdScalarDeserializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.StdScalarSerializer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.MonthDay;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.temporal.TemporalAccessor;
import java.time.temporal.TemporalQuery;
import java.util.function.Function;
import org.msgpack.core.ExtensionTypeHeader;
import org.msgpack.core.MessagePack;
import org.msgpack.jackson.dataformat.MessagePackExtensionType;
import org.msgpack.jackson.dataformat.MessagePackGenerator;

/** The forms of java.time's classes. Jackson's module for them has no MessagePack timestamps. */
final class Times {
  private static final byte TIMESTAMP = -1;
  private static final int SECOND_BITS = 34;

  private interface Writer<T> {
    void write(T value, JsonGenerator out) throws IOException;
  }

  /** Returns null if the current token has another form. */
  private interface Reader<T> {
    T read(JsonParser parser, boolean exact) throws IOException;
  }

  private Times() {}

  /** Other languages have one type for all times, so any of their forms may arrive. */
  static void register(SimpleModule module, boolean strict) {
    add(module, Instant.class, Times::writeInstant, (parser, exact) ->
        !(exact && strict) && parser.hasToken(JsonToken.VALUE_STRING)
            ? Instant.parse(withoutZone(parser.getText())) : timestamp(parser));
    add(module, Duration.class, Times::writeDuration, (parser, exact) ->
        parser.isExpectedNumberIntToken() ? Duration.ofNanos(parser.getLongValue()) : null);
    addZoned(module, OffsetDateTime.class, DateTimeFormatter.ISO_OFFSET_DATE_TIME,
        OffsetDateTime::from, (parser, exact) ->
            exact && strict ? parser.getText() : withoutZone(parser.getText()));
    addZoned(module, ZonedDateTime.class, DateTimeFormatter.ISO_ZONED_DATE_TIME,
        ZonedDateTime::from, (parser, exact) -> parser.getText());
    // Unlike toString, the formatters always write the seconds, which other languages need.
    addText(module, LocalDateTime.class, DateTimeFormatter.ISO_LOCAL_DATE_TIME::format,
        LocalDateTime::parse);
    addText(module, LocalTime.class, DateTimeFormatter.ISO_LOCAL_TIME::format, LocalTime::parse);
    addText(module, OffsetTime.class, DateTimeFormatter.ISO_OFFSET_TIME::format, OffsetTime::parse);
    addText(module, LocalDate.class, LocalDate::toString, LocalDate::parse);
    addText(module, Year.class, Year::toString, text -> Year.of(Integer.parseInt(text)));
    addText(module, YearMonth.class, YearMonth::toString, YearMonth::parse);
    addText(module, MonthDay.class, MonthDay::toString, MonthDay::parse);
    addText(module, Period.class, Period::toString, Period::parse);
    addText(module, ZoneId.class, ZoneId::getId, ZoneId::of);
    addText(module, ZoneOffset.class, ZoneOffset::getId, ZoneOffset::of);
  }

  /** Returns null unless the current token is a timestamp. */
  static Instant timestamp(JsonParser parser) throws IOException {
    if (parser.hasToken(JsonToken.VALUE_EMBEDDED_OBJECT)
        && parser.getEmbeddedObject() instanceof MessagePackExtensionType extension
        && extension.getType() == TIMESTAMP) {
      return MessagePack.newDefaultUnpacker(extension.getData())
          .unpackTimestamp(new ExtensionTypeHeader(TIMESTAMP, extension.getData().length));
    }
    return null;
  }

  private static String withoutZone(String time) {
    int start = time.indexOf('[');
    return start > 0 && time.endsWith("]") ? time.substring(0, start) : time;
  }

  private static void writeInstant(Instant time, JsonGenerator out) throws IOException {
    if (!(out instanceof MessagePackGenerator packer)) {
      out.writeString(time.toString()); // the application is building a tree
      return;
    }
    long seconds = time.getEpochSecond();
    ByteBuffer data;
    if (seconds >>> SECOND_BITS != 0) {
      data = ByteBuffer.allocate(12).putInt(time.getNano()).putLong(seconds);
    } else if (time.getNano() != 0 || seconds >>> Integer.SIZE != 0) {
      data = ByteBuffer.allocate(8).putLong((long) time.getNano() << SECOND_BITS | seconds);
    } else {
      data = ByteBuffer.allocate(4).putInt((int) seconds);
    }
    packer.writeExtensionType(new MessagePackExtensionType(TIMESTAMP, data.array()));
  }

  private static void writeDuration(Duration duration, JsonGenerator out) throws IOException {
    try {
      out.writeNumber(duration.toNanos());
    } catch (ArithmeticException e) {
      throw JsonMappingException.from(out, "a Duration has at most 292 years; use a Period", e);
    }
  }

  private static <T extends TemporalAccessor> void addZoned(SimpleModule module, Class<T> type,
      DateTimeFormatter format, TemporalQuery<T> from, Reader<String> text) {
    add(module, type, (time, out) -> out.writeString(format.format(time)), (parser, exact) -> {
      if (parser.hasToken(JsonToken.VALUE_STRING)) {
        return format.parse(text.read(parser, exact), from);
      }
      Instant time = timestamp(parser);
      return time == null ? null : from.queryFrom(time.atZone(ZoneOffset.UTC));
    });
  }

  private static <T> void addText(
      SimpleModule module, Class<T> type, Function<T, String> format, Function<String, T> parse) {
    add(module, type, (value, out) -> out.writeString(format.apply(value)), (parser, exact) ->
        parser.hasToken(JsonToken.VALUE_STRING) ? parse.apply(parser.getText()) : null);
  }

  private static <T> void add(
      SimpleModule module, Class<T> type, Writer<T> writer, Reader<T> reader) {
    module.addSerializer(type, new StdScalarSerializer<T>(type) {
      private static final long serialVersionUID = 1;

      @Override
      public void serialize(T value, JsonGenerator out, SerializerProvider provider)
          throws IOException {
        writer.write(value, out);
      }
    });
    module.addDeserializer(type, new StdScalarDeserializer<T>(type) {
      private static final long serialVersionUID = 1;

      @Override
      public T deserialize(JsonParser parser, DeserializationContext context) throws IOException {
        T value = reader.read(parser, Source.isExact(context));
        return value != null ? value : type.cast(context.handleUnexpectedToken(type, parser));
      }
    });
  }
}
