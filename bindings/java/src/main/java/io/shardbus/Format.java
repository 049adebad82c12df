package io.shardbus;

import java.io.IOException;
import org.msgpack.core.ExtensionTypeHeader;
import org.msgpack.core.MessageUnpacker;
import org.msgpack.jackson.dataformat.ExtensionTypeCustomDeserializers;
import org.msgpack.jackson.dataformat.MessagePackExtensionType;
import org.msgpack.jackson.dataformat.MessagePackFactory;

/** Reads extension values without the format's own parser, which needs Jackson 2.18. */
final class Format extends MessagePackFactory {
  private static final long serialVersionUID = 1;

  private transient ExtensionTypeCustomDeserializers registered; // by the application, or null

  @Override
  public MessagePackFactory setExtTypeCustomDesers(ExtensionTypeCustomDeserializers readers) {
    registered = readers;
    return super.setExtTypeCustomDesers(readers);
  }

  Object readExtension(MessageUnpacker in) throws IOException {
    ExtensionTypeHeader header = in.unpackExtensionTypeHeader();
    byte[] data = in.readPayload(header.getLength());
    var reader = registered == null ? null : registered.getDeser(header.getType());
    return reader == null
        ? new MessagePackExtensionType(header.getType(), data) : reader.deserialize(data);
  }
}
