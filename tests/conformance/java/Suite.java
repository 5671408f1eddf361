// What the programs of this folder share: counting checks, keys and values, and leaders that are moved meanwhile.
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.tikv.shade.com.google.protobuf.ByteString;

class Suite {
  interface Group {
    void run() throws Exception;
  }

  private static final int LEADER_MOVE_MS = 200;
  private static final int PRINTED_FAILURES = 20;
  static final String PREFIX = "java/" + ProcessHandle.current().pid() + "/";

  /** While false, no leader is moved by {@link #moveLeaders}. */
  static volatile boolean leadersMove = true;

  private static final AtomicInteger passed = new AtomicInteger();
  private static final AtomicInteger failed = new AtomicInteger();

  static void check(boolean ok, String what) {
    if (ok) {
      passed.incrementAndGet();
    } else if (failed.incrementAndGet() <= PRINTED_FAILURES) {
      System.out.println("FAIL " + what);
    }
  }

  static void group(String name, Group body) {
    int before = passed.get() + failed.get();
    int failedBefore = failed.get();
    long started = System.nanoTime();
    try {
      body.run();
    } catch (Throwable error) {
      check(false, name + ": " + causes(error));
    }
    long ms = (System.nanoTime() - started) / 1_000_000;
    int checks = passed.get() + failed.get() - before;
    System.out.printf("%-42s %6d checks %4d failed %6d ms%n", name, checks, failed.get() - failedBefore, ms);
  }

  static String causes(Throwable error) {
    return error + (error.getCause() == null ? "" : ", because of " + causes(error.getCause()));
  }

  static void finish() {
    System.out.printf("%d passed, %d failed%n", passed.get(), failed.get());
    System.out.flush();
    // The client leaves threads behind.
    Runtime.getRuntime().halt(failed.get() == 0 ? 0 : 1);
  }

  static ByteString bytes(String text) {
    return ByteString.copyFromUtf8(text);
  }

  static ByteString key(int i) {
    return bytes(String.format("%s%08d", PREFIX, i));
  }

  static ByteString value(int i) {
    return bytes(String.format("value-%d-%0200d", i, i));
  }

  static ByteString end() {
    return bytes(PREFIX + "~");
  }

  /** Asks the scheduler to hand the leadership of a region to another store, again and again. */
  static void moveLeaders(String pd) {
    Thread mover = new Thread(() -> move(pd));
    mover.setDaemon(true);
    mover.start();
  }

  private static void move(String pd) {
    HttpClient http = HttpClient.newHttpClient();
    Pattern number = Pattern.compile("\"(?:id|store_id)\": ?(\\d+)");
    Random random = new Random(2);
    String api = "http://" + pd + "/pd/api/v1/";
    for (;;) {
      try {
        Thread.sleep(LEADER_MOVE_MS);
        if (!leadersMove) continue;
        List<String> regions = numbers(http, api + "regions", Pattern.compile("\\{\\s*\"id\": ?(\\d+),\\s*\"start_key\""));
        List<String> stores = numbers(http, api + "stores", Pattern.compile("\"store\": ?\\{\\s*\"id\": ?(\\d+)"));
        String body = String.format(
            "{\"name\":\"transfer-leader\",\"region_id\":%s,\"to_store_id\":%s}",
            regions.get(random.nextInt(regions.size())), stores.get(random.nextInt(stores.size())));
        HttpRequest request = HttpRequest.newBuilder(URI.create(api + "operators")).POST(HttpRequest.BodyPublishers.ofString(body)).build();
        http.send(request, HttpResponse.BodyHandlers.discarding());
      } catch (Exception error) {
        System.out.println("leaders are not moved: " + error);
        return;
      }
    }
  }

  private static List<String> numbers(HttpClient http, String url, Pattern pattern) throws Exception {
    String body = http.send(HttpRequest.newBuilder(URI.create(url)).build(), HttpResponse.BodyHandlers.ofString()).body();
    List<String> found = new ArrayList<>();
    pattern.matcher(body).results().forEach(match -> found.add(match.group(1)));
    return found;
  }
}
