// Writes while the node of the leader is killed; see ../failover.ts.
import java.util.concurrent.FutureTask;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;

public class Failover extends Transactions {
  static final int WRITES_AROUND = 20;
  static final long PAUSE_MS_MAX = 60_000;

  static long nowMs() {
    return System.nanoTime() / 1_000_000;
  }

  static void connect(TiConfiguration config) {
    session = TiSession.create(config);
    client = session.createKVClient();
  }

  public static void main(String[] args) {
    // With the default timeout: the client asks a dead scheduler for twice its timeout before it asks the next.
    connect(TiConfiguration.createDefault(args[0]));
    FutureTask<String> killed = new FutureTask<>(() -> new String(System.in.readAllBytes()));
    new Thread(killed).start();

    group("failover", () -> {
      int written = 0;
      int failures = 0;
      long longestMs = 0;
      long lastMs = nowMs();
      for (int after = 0; after < WRITES_AROUND && nowMs() - lastMs < PAUSE_MS_MAX; Thread.sleep(10)) {
        boolean isAfter = killed.isDone();
        // The next attempt waits for the lock that a failed one has left.
        try (Transaction transaction = new Transaction(SHORT_LOCK_MS, PATIENCE_MS)) {
          transaction.prewrite(keys(written, written + 1), values(written, written + 1));
          transaction.commit();
        } catch (RuntimeException error) {
          if (failures++ == 0) System.out.println("first failure: " + causes(error));
          continue;
        }
        if (++written == WRITES_AROUND) System.out.println("ready");
        if (written > WRITES_AROUND) longestMs = Math.max(longestMs, nowMs() - lastMs);
        lastMs = nowMs();
        if (isAfter) after++;
      }
      check(nowMs() - lastMs < PAUSE_MS_MAX, "no write for " + PAUSE_MS_MAX + " ms");
      System.out.printf("pause %d ms, failed transactions: %d%n", longestMs, failures);
      connect(TiConfiguration.createDefault(killed.get().trim()).setTimeout(CALL_MS_MAX));
      checkPairs(client.scan(key(0), end(), now()), 0, written, "the writes");
    });
    finish();
  }
}
