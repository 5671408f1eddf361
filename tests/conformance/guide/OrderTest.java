import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.raw.RawKVClient;
import org.tikv.shade.com.google.protobuf.ByteString;

class OrderTest {
  static TiSession session;
  static RawKVClient client;

  @BeforeAll
  static void connect() {
    session = TiSession.create(TiConfiguration.createRawDefault(System.getenv("REEFKV_PD")));
    client = session.createRawClient();
  }

  @AfterAll
  static void close() throws Exception {
    client.close();
    session.close();
  }

  @BeforeEach
  void deleteAll() {
    client.deletePrefix(ByteString.EMPTY);
  }

  @Test
  void orderIsStored() {
    client.put(ByteString.copyFromUtf8("order/1"), ByteString.copyFromUtf8("tea"));
    assertEquals("tea", client.get(ByteString.copyFromUtf8("order/1")).get().toStringUtf8());
  }
}
