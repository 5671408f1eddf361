// Drives a running cluster through client-java's transactions: its two-phase committer, reads at a version, and the locks
// that other transactions leave, while regions split and leaders are moved.
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.tikv.common.BytePairWrapper;
import org.tikv.common.ByteWrapper;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.common.exception.KeyException;
import org.tikv.common.exception.RegionException;
import org.tikv.common.exception.TiKVException;
import org.tikv.common.util.BackOffer;
import org.tikv.common.util.ConcreteBackOffer;
import org.tikv.kvproto.Kvrpcpb.KeyError;
import org.tikv.kvproto.Kvrpcpb.KvPair;
import org.tikv.shade.com.google.protobuf.ByteString;
import org.tikv.txn.KVClient;
import org.tikv.txn.TwoPhaseCommitter;

public class Transactions extends Suite {
  static final int KEYS = 2000;
  static final int BATCH = 200;
  static final int CALL_MS_MAX = 5_000;
  static final int PATIENCE_MS = 20_000;
  /** The client retries what will never succeed, such as a write conflict, until this time is over. */
  static final int IMPATIENCE_MS = 200;
  static final long LOCK_MS = 20_000;
  static final long SHORT_LOCK_MS = 500;
  static final int ACCOUNTS = 30;
  static final int START_BALANCE = 100;
  static final int WORKERS = 4;
  static final int TRANSFER_MS = 5_000;
  static final int TRANSFERS_MIN = 20;
  static final int READ_PATIENCE_MS = 2_000;
  static final int READS_MAX = 10;

  static TiSession session;
  static KVClient client;

  /** Writes in two phases, of which the second is a call of its own, so that a test can leave it out. */
  static class Transaction implements AutoCloseable {
    final long startTs = now();
    final List<ByteString> keys = new ArrayList<>();
    private final int patienceMs;
    private final TwoPhaseCommitter committer;

    Transaction(long lockMs, int patienceMs) {
      this.patienceMs = patienceMs;
      committer = new TwoPhaseCommitter(session, startTs, lockMs);
    }

    /** The first key decides. An empty value deletes the key. */
    void prewrite(List<ByteString> keys, List<ByteString> values) {
      this.keys.addAll(keys);
      byte[] primary = keys.get(0).toByteArray();
      committer.prewritePrimaryKey(backOffer(patienceMs), primary, values.get(0).toByteArray());
      List<BytePairWrapper> others = IntStream.range(1, keys.size())
          .mapToObj(i -> new BytePairWrapper(keys.get(i).toByteArray(), values.get(i).toByteArray()))
          .collect(Collectors.toList());
      committer.prewriteSecondaryKeys(primary, others.iterator(), patienceMs);
    }

    void commitPrimary(long commitTs) {
      committer.commitPrimaryKey(backOffer(patienceMs), keys.get(0).toByteArray(), commitTs);
    }

    void commit() {
      long commitTs = now();
      commitPrimary(commitTs);
      commitSecondaries(commitTs);
    }

    void commitSecondaries(long commitTs) {
      List<ByteWrapper> others =
          keys.stream().skip(1).map(key -> new ByteWrapper(key.toByteArray())).collect(Collectors.toList());
      committer.commitSecondaryKeys(others.iterator(), commitTs, patienceMs);
    }

    @Override
    public void close() throws Exception {
      committer.close();
    }
  }

  static long now() {
    return session.getTimestamp().getVersion();
  }

  static BackOffer backOffer(int ms) {
    return ConcreteBackOffer.newCustomBackOff(ms);
  }

  static List<ByteString> keys(int from, int to) {
    return IntStream.range(from, to).mapToObj(Suite::key).collect(Collectors.toList());
  }

  static List<ByteString> values(int from, int to) {
    return IntStream.range(from, to).mapToObj(Suite::value).collect(Collectors.toList());
  }

  static void write(List<ByteString> keys, List<ByteString> values) throws Exception {
    try (Transaction transaction = new Transaction(LOCK_MS, PATIENCE_MS)) {
      transaction.prewrite(keys, values);
      transaction.commit();
    }
  }

  /** Whether the store refused the call with such an error. */
  static boolean refuses(Group call, Predicate<KeyError> expected, String message) throws Exception {
    try {
      call.run();
      return false;
    } catch (Exception error) {
      for (Throwable cause = error; cause != null; cause = cause.getCause()) {
        if (!(cause instanceof KeyException)) continue;
        KeyError found = ((KeyException) cause).getKeyErr();
        // Some of the client's exceptions have the error as a text only.
        if (found == null ? cause.getMessage().contains(message) : expected.test(found)) return true;
      }
      throw error;
    }
  }

  public static void main(String[] args) {
    TiConfiguration config = TiConfiguration.createDefault(args[0]);
    // The client's own limit of 0.2 s is for idle machines.
    config.setTimeout(CALL_MS_MAX);
    session = TiSession.create(config);
    client = session.createKVClient();
    moveLeaders(args[0]);

    group("transactions: write, get, batch get", () -> {
      for (int from = 0; from < KEYS; from += BATCH) write(keys(from, from + BATCH), values(from, from + BATCH));
      long version = now();
      for (int i = 0; i < KEYS; i += 10) check(client.get(key(i), version).equals(value(i)), "get " + i);
      check(client.get(bytes(PREFIX + "absent"), version).isEmpty(), "an absent key has a value");
      List<ByteString> asked = keys(0, KEYS);
      Collections.shuffle(asked, new Random(1));
      asked.add(bytes(PREFIX + "absent"));
      List<KvPair> found = new ArrayList<>(client.batchGet(backOffer(PATIENCE_MS), asked, version));
      found.sort((a, b) -> a.getKey().toStringUtf8().compareTo(b.getKey().toStringUtf8()));
      checkPairs(found, 0, KEYS, "batch get");
    });
    group("transactions: scan", () -> {
      checkPairs(client.scan(key(0), end(), now()), 0, KEYS, "scan");
      checkPairs(client.scan(key(500), key(1200), now()), 500, 1200, "scan of a part");
    });
    group("transactions: read at a version", () -> {
      long before = now();
      write(keys(0, 3), List.of(bytes("new"), ByteString.EMPTY, bytes("new")));
      checkPairs(client.scan(key(0), key(3), before), 0, 3, "scan at a version");
      check(client.get(key(0), before).equals(value(0)), "get at a version");
      check(client.get(key(0), now()).equals(bytes("new")), "the new value");
      check(client.scan(key(0), key(3), now()).size() == 2, "a deleted key is in a scan");
    });
    group("transactions: readers pass a lock", () -> {
      try (Transaction transaction = new Transaction(LOCK_MS, IMPATIENCE_MS)) {
        transaction.prewrite(keys(10, 20), Collections.nCopies(10, bytes("late")));
        long commitTs = now();
        long version = now();
        check(client.get(key(10), version).equals(value(10)), "get of a locked key");
        checkPairs(client.batchGet(backOffer(PATIENCE_MS), keys(10, 20), version), 10, 20, "batch get of locked keys");
        checkPairs(client.scan(key(10), key(20), version), 10, 20, "scan of locked keys");
        check(
            refuses(() -> transaction.commitPrimary(commitTs), KeyError::hasCommitTsExpired, "commit_ts_expired"),
            "a commit was accepted at a time that was read already");
        transaction.commit();
        check(client.get(key(10), version).equals(value(10)), "a read does not change after the commit");
        check(client.get(key(19), now()).equals(bytes("late")), "the committed value");
      }
    });
    // Not while leaders move: see `readAccounts`. A scan hides the error that is named there.
    leadersMove = false;
    group("transactions: locks of stopped clients", () -> {
      try (Transaction transaction = new Transaction(SHORT_LOCK_MS, PATIENCE_MS)) {
        transaction.prewrite(keys(100, 140), Collections.nCopies(40, bytes("never")));
        Thread.sleep(SHORT_LOCK_MS);
        session.getRegionManager().invalidateAll();
        checkPairs(client.scan(key(100), key(120), now()), 100, 120, "scan over expired locks");
        write(keys(120, 140), values(120, 140));
        checkPairs(client.scan(key(100), key(140), now()), 100, 140, "scan after a write over expired locks");
      }
      try (Transaction transaction = new Transaction(SHORT_LOCK_MS, PATIENCE_MS)) {
        transaction.prewrite(keys(300, 320), Collections.nCopies(20, bytes("committed")));
        transaction.commitPrimary(now());
        List<KvPair> found = client.batchGet(backOffer(PATIENCE_MS), keys(300, 320), now());
        check(found.size() == 20, "found " + found.size() + " keys of a commit that was not finished");
        for (KvPair pair : found) check(pair.getValue().equals(bytes("committed")), "value of " + pair.getKey());
      }
    });
    leadersMove = true;
    group("transactions: write conflict", () -> {
      try (Transaction late = new Transaction(LOCK_MS, IMPATIENCE_MS)) {
        write(keys(30, 31), List.of(bytes("first")));
        check(
            refuses(() -> late.prewrite(keys(30, 31), List.of(bytes("second"))), KeyError::hasConflict, "conflict"),
            "a write over a newer one was accepted");
        check(client.get(key(30), now()).equals(bytes("first")), "the value after a conflict");
      }
    });
    group("transactions: bank", Transactions::bank);
    finish();
  }

  static void checkPairs(List<KvPair> found, int from, int to, String what) {
    check(found.size() == to - from, what + " found " + found.size() + " pairs instead of " + (to - from));
    for (int i = 0; i < Math.min(found.size(), to - from); i++) {
      KvPair pair = found.get(i);
      check(pair.getKey().equals(key(from + i)) && pair.getValue().equals(value(from + i)), what + " at " + (from + i));
    }
  }

  /** Each transfer keeps the sum. A transfer that fails leaves its locks, which the others remove when they expire. */
  static void bank() throws Exception {
    List<ByteString> accounts =
        IntStream.range(0, ACCOUNTS).mapToObj(i -> bytes(PREFIX + "bank/" + (1000 + i))).collect(Collectors.toList());
    write(accounts, Collections.nCopies(ACCOUNTS, bytes("" + START_BALANCE)));
    long end = System.currentTimeMillis() + TRANSFER_MS;
    AtomicInteger committed = new AtomicInteger();
    AtomicInteger refused = new AtomicInteger();
    ExecutorService workers = Executors.newFixedThreadPool(WORKERS);
    for (int worker = 0; worker < WORKERS; worker++) {
      Random random = new Random(worker);
      workers.submit(() -> {
        while (System.currentTimeMillis() < end) {
          int from = random.nextInt(ACCOUNTS);
          int to = (from + 1 + random.nextInt(ACCOUNTS - 1)) % ACCOUNTS;
          try {
            transfer(accounts.get(from), accounts.get(to), random.nextInt(10));
            committed.incrementAndGet();
          } catch (Exception error) {
            refused.incrementAndGet();
          }
        }
      });
    }
    workers.shutdown();
    do {
      checkSum(accounts);
    } while (!workers.awaitTermination(50, TimeUnit.MILLISECONDS));
    checkSum(accounts);
    System.out.printf("transfers: %d committed, %d refused%n", committed.get(), refused.get());
    check(committed.get() >= TRANSFERS_MIN, "only " + committed.get() + " transfers");
  }

  static int balance(ByteString account, long version) {
    return Integer.parseInt(client.get(account, version).toStringUtf8());
  }

  static void transfer(ByteString from, ByteString to, int amount) throws Exception {
    try (Transaction transaction = new Transaction(SHORT_LOCK_MS, IMPATIENCE_MS)) {
      int source = balance(from, transaction.startTs);
      int target = balance(to, transaction.startTs);
      transaction.prewrite(List.of(from, to), List.of(bytes("" + (source - amount)), bytes("" + (target + amount))));
      transaction.commit();
    }
  }

  /**
   * Begins a new read after a StoreNotMatch. The client removes an expired lock over the connection that its read began
   * with, also if the region's leader has moved since. Each attempt then ends with that error, until the time of the read
   * is over; TiKV's stores answer the same. Source: LockResolverClientV4.resolveLock changes `region`, not the stub.
   */
  static List<KvPair> readAccounts(KVClient by, List<ByteString> accounts, long version) {
    for (int read = 1;; read++) {
      try {
        return by.batchGet(backOffer(READ_PATIENCE_MS), new ArrayList<>(accounts), version);
      } catch (TiKVException error) {
        if (read == READS_MAX || !isStoreNotMatch(error)) throw error;
      }
    }
  }

  static boolean isStoreNotMatch(Throwable error) {
    for (Throwable cause = error; cause != null; cause = cause.getCause()) {
      if (cause instanceof RegionException && ((RegionException) cause).getRegionErr().hasStoreNotMatch()) return true;
    }
    return false;
  }

  static int sumOf(List<KvPair> found) {
    return found.stream().mapToInt(pair -> Integer.parseInt(pair.getValue().toStringUtf8())).sum();
  }

  /**
   * Reads a wrong sum again, at the same time, with a new session. The client names transactions in `resolved_locks` that could
   * not commit before an earlier read, also for later reads. The store then ignores their locks, as it is told to, and the
   * reader misses a part of a commit. A new session names none.
   */
  static void checkSum(List<ByteString> accounts) {
    long version = now();
    int sum = sumOf(readAccounts(client, accounts, version));
    if (sum != ACCOUNTS * START_BALANCE) {
      try (TiSession other = TiSession.create(session.getConf())) {
        sum = sumOf(readAccounts(other.createKVClient(), accounts, version));
      } catch (Exception error) {
        throw new IllegalStateException(error);
      }
    }
    check(sum == ACCOUNTS * START_BALANCE, "the accounts hold " + sum);
  }
}
