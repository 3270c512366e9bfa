package locklab.adapter;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.ToNumberPolicy;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;

/** The connection between an {@link Adapter} and Locklab. */
public final class Locklab {
  private static final Gson GSON =
      new GsonBuilder().setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE).create();

  private static PrintWriter output;
  private static volatile List<?> lacks = List.of();

  private Locklab() {}

  /**
   * Serves Locklab's requests and exits the JVM when standard input ends. It points {@code
   * System.out} at standard error, so that a library's output cannot corrupt the protocol.
   */
  public static void run(Adapter adapter) {
    System.setOut(System.err);
    int status = 1;
    try {
      serve(
          adapter,
          new BufferedReader(new InputStreamReader(System.in, UTF_8)).lines(),
          new PrintWriter(new FileOutputStream(FileDescriptor.out), false, UTF_8));
      status = 0;
    } catch (RuntimeException | Error error) {
      report(error, adapter);
    }
    // The library's non-daemon threads would otherwise keep the process alive.
    System.exit(status);
  }

  /** Reports that the library noticed the loss of a lock, to all holders. Any thread may call it. */
  public static void lost(String lock) {
    send(Map.of("event", "lost", "lock", lock));
  }

  /** Reports that the library cannot tell whether a lock is held. Any thread may call it. */
  public static void suspect(String lock) {
    send(Map.of("event", "suspect", "lock", lock));
  }

  /**
   * Calls an acquire that has no timeout, and refuses the request after {@code wait}. If the acquire
   * succeeds later, {@code undo} runs on the same thread, and this method never returns. It needs
   * {@code lacks = ["timed-acquire"]} in {@code adapter.toml}.
   */
  public static <T> T within(Duration wait, Callable<T> acquire, AutoCloseable undo)
      throws Exception {
    if (lacks("timed-acquire") && Thread.currentThread() instanceof Holder holder) {
      return holder.within(wait, acquire, undo);
    }
    throw new IllegalStateException("within needs lacks = [\"timed-acquire\"] in adapter.toml");
  }

  static boolean lacks(String call) {
    return lacks.contains(call);
  }

  /** Prints an error that ends the process. The last line tells whose it is. */
  static void report(Throwable error, Adapter adapter) {
    error.printStackTrace();
    System.err.println(Request.origin(error, adapter));
  }

  static void serve(Adapter adapter, Stream<String> requests, PrintWriter responses) {
    synchronized (Locklab.class) {
      output = responses;
    }
    Map<Integer, Holder> holders = new ConcurrentHashMap<>();
    boolean hasThreads = false;
    for (String line : (Iterable<String>) requests::iterator) {
      Request request = GSON.fromJson(line, Request.class);
      if (request.op().equals("cancel")) {
        holders.values().forEach(holder -> holder.cancel(request.id()));
      } else if (request.op().equals("init")) {
        lacks = request.options().get("lacks") instanceof List<?> calls ? calls : List.of();
        Map<String, Object> ready = request.applyTo(adapter);
        hasThreads = ready.containsKey("cancels") || lacks("timed-acquire");
        send(ready);
      } else if (request.holder() == 0 && !hasThreads) {
        send(request.applyTo(adapter));
      } else {
        holders
            .computeIfAbsent(
                Math.max(request.holder(), 1),
                number -> Holder.started(number, adapter, () -> holders.remove(number)))
            .submit(request);
      }
    }
    holders.values().forEach(Holder::finish);
  }

  static synchronized void send(Map<String, Object> message) {
    output.print(GSON.toJson(message) + "\n");
    output.flush();
  }
}
