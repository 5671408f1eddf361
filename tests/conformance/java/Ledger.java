// The Java client's writer for the ledger. ../LedgerWriter.ts describes the orders and the answers. The client offers
// the steps of an optimistic commit in two phases, so the step that fails tells whether the failure is definite.
import java.util.Collections;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.kvproto.Kvrpcpb.KeyError;
import org.tikv.shade.com.google.protobuf.ByteString;

public class Ledger extends Transactions {
  /** The client has no rollback, so the locks of a failed transaction stay this long. */
  static final long LEDGER_LOCK_MS = 3_000;
  static final int LEDGER_PATIENCE_MS = 2_000;

  public static void main(String[] args) {
    session = TiSession.create(TiConfiguration.createDefault(args[0]).setTimeout(CALL_MS_MAX));
    ExecutorService threads = Executors.newCachedThreadPool();
    System.out.println("ledger ready");
    for (Scanner lines = new Scanner(System.in); lines.hasNextLine();) {
      List<String> words = List.of(lines.nextLine().split(" "));
      List<ByteString> keys = words.stream().skip(4).map(Suite::bytes).collect(Collectors.toList());
      threads.execute(() -> {
        String answer = commit(keys, bytes(words.get(3))).replace('\n', ' ');
        System.out.println("ledger " + words.get(0) + " " + answer);
      });
    }
    Runtime.getRuntime().halt(0);
  }

  static String commit(List<ByteString> keys, ByteString value) {
    String outcome = "failed";
    try (Transaction transaction = new Transaction(LEDGER_LOCK_MS, LEDGER_PATIENCE_MS)) {
      transaction.prewrite(keys, Collections.nCopies(keys.size(), value));
      long commitTs = now();
      outcome = "undetermined";
      // The store rejects the timestamp if a later reader has passed the lock.
      if (refuses(() -> transaction.commitPrimary(commitTs), KeyError::hasCommitTsExpired, "commit_ts_expired")) {
        return "failed commit_ts_expired";
      }
      outcome = "acknowledged";
      transaction.commitSecondaries(commitTs);
      return outcome;
    } catch (Exception error) {
      return outcome + " " + causes(error);
    }
  }
}
