// The Java client's part in ../deaths.ts. It commits the primary key, and leaves the other lock.
import java.util.List;
import org.tikv.common.TiConfiguration;
import org.tikv.common.TiSession;
import org.tikv.shade.com.google.protobuf.ByteString;

public class Deaths extends Transactions {
  static final long DEAD_LOCK_MS = 3_000;

  public static void main(String[] args) {
    session = TiSession.create(TiConfiguration.createDefault(args[0]).setTimeout(CALL_MS_MAX));
    client = session.createKVClient();
    boolean dies = args[1].equals("die");
    for (String name : List.of(args).subList(2, args.length)) {
      List<ByteString> keys = List.of(ByteString.copyFromUtf8("z/" + name), ByteString.copyFromUtf8("a/" + name));
      if (dies) {
        ByteString value = ByteString.copyFromUtf8(name);
        Transaction transaction = new Transaction(DEAD_LOCK_MS, PATIENCE_MS);
        transaction.prewrite(keys, List.of(value, value));
        transaction.commitPrimary(now());
      } else {
        for (ByteString key : keys) System.out.println(key.toStringUtf8() + "=" + client.get(key, now()).toStringUtf8());
      }
    }
    if (dies) System.out.println("committed");
    Runtime.getRuntime().halt(0);
  }
}
