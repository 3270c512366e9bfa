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
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;

/** The connection between an {@link Adapter} and Locklab. */
public final class Locklab {
  private static final Gson GSON =
      new GsonBuilder().setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE).create();

  private static PrintWriter output;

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
      error.printStackTrace();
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

  static void serve(Adapter adapter, Stream<String> requests, PrintWriter responses) {
    synchronized (Locklab.class) {
      output = responses;
    }
    Map<Integer, ExecutorService> holders = new HashMap<>();
    requests.forEach(
        line -> {
          Request request = GSON.fromJson(line, Request.class);
          Runnable call = () -> send(request.applyTo(adapter));
          if (request.holder() == 0) {
            call.run();
          } else {
            holders.computeIfAbsent(request.holder(), Locklab::newHolder).execute(call);
          }
        });
    holders.values().forEach(ExecutorService::shutdown);
  }

  private static ExecutorService newHolder(int number) {
    return Executors.newSingleThreadExecutor(
        task -> {
          Thread thread = new Thread(task, "holder-" + number);
          // As on the main thread, an Error ends the process instead of leaving a call unanswered.
          thread.setUncaughtExceptionHandler(
              (failed, error) -> {
                error.printStackTrace();
                System.exit(1);
              });
          return thread;
        });
  }

  private static synchronized void send(Map<String, Object> message) {
    output.print(GSON.toJson(message) + "\n");
    output.flush();
  }
}
