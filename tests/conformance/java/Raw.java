// Drives a running cluster through client-java's raw client: its warm-up, every raw method over keys in many regions, and
// splits, while leaders are moved. Prints one line per group of checks and, last, `N passed, N failed`.
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.common.exception.RawCASConflictException;
import org.tikv.common.util.Pair;
import org.tikv.common.util.ScanOption;
import org.tikv.kvproto.Kvrpcpb.KvPair;
import org.tikv.raw.RawKVClient;
import org.tikv.shade.com.google.protobuf.ByteString;

public class Raw extends Suite {
  static final int KEYS = 3000;
  static final int CALL_MS_MAX = 5_000;
  static final int OPERATION_MS_MAX = 30_000;

  public static void main(String[] args) throws Exception {
    String pd = args[0];
    TiConfiguration config = TiConfiguration.createRawDefault(pd);
    boolean usesTls = args.length > 1;
    if (usesTls) {
      // With ca.pem, client.pem and client-key.pem of this folder.
      config.setTlsEnable(true);
      config.setTrustCertCollectionFile(args[1] + "/ca.pem");
      config.setKeyCertChainFile(args[1] + "/client.pem");
      config.setKeyFile(args[1] + "/client-key.pem");
    }
    // Compare-and-swap is refused by the client otherwise.
    config.setEnableAtomicForCAS(true);
    config.setWarmUpEnable(true);
    // The client's own limits, from 0.2 s a call to 2 s an operation, are for idle machines.
    config.setTimeout(CALL_MS_MAX);
    config.setRawKVReadTimeoutInMS(OPERATION_MS_MAX);
    config.setRawKVWriteTimeoutInMS(OPERATION_MS_MAX);
    config.setRawKVBatchReadTimeoutInMS(OPERATION_MS_MAX);
    config.setRawKVBatchWriteTimeoutInMS(OPERATION_MS_MAX);
    config.setRawKVScanTimeoutInMS(OPERATION_MS_MAX);
    TiSession session = TiSession.create(config);
    RawKVClient client = session.createRawClient();
    // By HTTP, whose client in Java reads no PEM files.
    if (!usesTls) moveLeaders(pd);

    group("the empty key, which the warm-up reads", () -> {
      check(client.get(ByteString.EMPTY).isEmpty(), "the empty key has a value");
    });
    group("put and get", () -> {
      for (int i = 0; i < KEYS / 20; i++) {
        client.put(key(i), value(i));
        check(client.get(key(i)).equals(Optional.of(value(i))), "get after put " + i);
      }
      check(client.get(bytes(PREFIX + "absent")).isEmpty(), "an absent key has a value");
    });
    group("batch put, batch get", () -> {
      Map<ByteString, ByteString> pairs = new LinkedHashMap<>();
      List<ByteString> keys = new ArrayList<>();
      for (int i = 0; i < KEYS; i++) {
        pairs.put(key(i), value(i));
        keys.add(key(i));
      }
      client.batchPut(pairs);
      Collections.shuffle(keys, new Random(1));
      keys.add(bytes(PREFIX + "absent"));
      List<KvPair> found = client.batchGet(keys);
      check(found.size() == KEYS, "batch get found " + found.size());
      for (KvPair pair : found) check(pair.getValue().equals(pairs.get(pair.getKey())), "batch get of " + pair.getKey());
    });
    // TLS changes the connections, not the requests: the others are checked without it.
    if (usesTls) finish();
    group("split and scatter", () -> {
      session.splitRegionAndScatter(Arrays.asList(key(KEYS / 3).toByteArray(), key(KEYS / 2).toByteArray()));
      check(client.get(key(KEYS / 2)).equals(Optional.of(value(KEYS / 2))), "get after the split");
    });
    group("scan, batch scan", () -> {
      List<KvPair> all = client.scan(bytes(PREFIX), end());
      check(all.size() == KEYS, "scan saw " + all.size());
      for (int i = 0; i < all.size(); i++) check(all.get(i).getKey().equals(key(i)), "scan at " + i);
      check(client.scan(key(10), 7).size() == 7, "scan with a limit");
      check(client.scanPrefix(bytes(PREFIX + "0000001"), true).size() == 10, "scan of a prefix");
      ScanOption first = ScanOption.newBuilder().setStartKey(key(0)).setEndKey(key(5)).setLimit(100).build();
      ScanOption second = ScanOption.newBuilder().setStartKey(key(KEYS - 5)).setEndKey(end()).setLimit(3).build();
      List<List<KvPair>> both = client.batchScan(Arrays.asList(first, second));
      check(both.get(0).size() == 5 && both.get(1).size() == 3, "batch scan");
    });
    group("time to live", () -> {
      client.put(bytes(PREFIX + "ttl"), value(1), 3600L);
      long left = client.getKeyTTL(bytes(PREFIX + "ttl")).orElse(-1L);
      check(left > 3500 && left <= 3600, "ttl left: " + left);
      check(client.getKeyTTL(key(0)).equals(Optional.of(0L)), "ttl of a value that stays");
      check(client.getKeyTTL(bytes(PREFIX + "absent")).isEmpty(), "ttl of an absent key");
    });
    group("compare and set, put if absent", () -> {
      ByteString cas = bytes(PREFIX + "cas");
      check(client.putIfAbsent(cas, value(1)).isEmpty(), "put if absent");
      check(client.putIfAbsent(cas, value(2)).equals(Optional.of(value(1))), "put if absent of a present key");
      client.compareAndSet(cas, Optional.of(value(1)), value(2));
      check(client.get(cas).equals(Optional.of(value(2))), "compare and set");
      try {
        client.compareAndSet(cas, Optional.of(value(1)), value(3));
        check(false, "compare and set against another value succeeded");
      } catch (RawCASConflictException conflict) {
        check(conflict.getPrevValue().equals(Optional.of(value(2))), "the value in the way");
      }
    });
    group("delete, batch delete, delete range", () -> {
      client.delete(key(0));
      client.batchDelete(Arrays.asList(key(1), key(2)));
      client.deleteRange(key(3), key(KEYS / 2));
      List<KvPair> left = client.scan(bytes(PREFIX), 1);
      check(left.get(0).getKey().equals(key(KEYS / 2)), "the first key left: " + left.get(0).getKey().toStringUtf8());
      client.deletePrefix(bytes(PREFIX));
      check(client.scan(bytes(PREFIX), end()).isEmpty(), "keys are left");
    });
    finish();
  }
}
