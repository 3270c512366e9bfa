package locklab.adapter;

import com.google.gson.annotations.SerializedName;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.Stream;

/** A request of the line protocol. Fields that its {@code op} does not use are null or zero. */
record Request(
    long id,
    String op,
    String lock,
    String mode,
    int holder,
    List<String> also,
    boolean raises,
    @SerializedName("wait_ms") long waitMs,
    @SerializedName("based_on") long basedOn,
    int client,
    int life,
    List<String> locks,
    @SerializedName("lease_ms") long leaseMs,
    List<String> endpoints,
    Map<String, Object> options) {

  /** Keeps a response well below Locklab's limit on line length. */
  private static final int MAX_REASON = 300;

  /** Errors that indicate a bug where they are thrown, and not a failed request. */
  private static final List<Class<?>> BUGS =
      List.of(
          NullPointerException.class,
          ClassCastException.class,
          IndexOutOfBoundsException.class,
          Error.class);

  /** Calls the adapter and returns the response. */
  Map<String, Object> applyTo(Adapter adapter) {
    Map<String, Object> response = new HashMap<>(Map.of("id", id));
    try {
      response.putAll(call("read".equals(mode) ? adapter.readers() : adapter));
    } catch (Exception error) {
      String why = isAdapterBug(error, adapter) ? origin(error, adapter) : error.toString();
      response.putAll(unknownOutcome());
      response.put("why", why.substring(0, Math.min(why.length(), MAX_REASON)));
    }
    return response;
  }

  /** Describes an error with the line that threw it, and tells whose line that is. */
  static String origin(Throwable error, Adapter adapter) {
    String whose = isAdapterBug(error, adapter) ? "adapter bug" : "library error";
    return frame(error)
        .map(it -> whose + " at " + it.getFileName() + ":" + it.getLineNumber() + ": " + error)
        .orElse(error.toString());
  }

  private static boolean isAdapterBug(Throwable error, Adapter adapter) {
    String own = adapter.getClass().getNestHost().getName();
    return BUGS.stream().anyMatch(kind -> kind.isInstance(error))
        && frame(error).filter(it -> it.getClassName().split("\\$")[0].equals(own)).isPresent();
  }

  /** The innermost frame outside the JDK's modules. */
  private static Optional<StackTraceElement> frame(Throwable error) {
    return Stream.of(error.getStackTrace()).filter(it -> it.getModuleName() == null).findFirst();
  }

  private Map<String, Object> call(Adapter adapter) throws Exception {
    return switch (op) {
      case "init" -> init(adapter);
      case "acquire" ->
          acquire(adapter, Duration.ofMillis(waitMs))
              .map(Request::granted)
              .orElse(Map.of("result", "refused", "definite", true));
      case "check" -> Map.of("result", adapter.check(lock) ? "held" : "lost");
      case "extend" -> Map.of("result", adapter.extend(lock) ? "held" : "lost");
      case "release" ->
          Map.of("result", "released", "outcome", release(adapter) ? "done" : "failed");
      case "read" -> Map.of("result", "value", "version", ((Resource) adapter).read(lock));
      case "write" -> written(((Resource) adapter).write(lock, basedOn));
      default -> throw new UnsupportedOperationException("unsupported request " + op);
    };
  }

  private Optional<Grant> acquire(Adapter adapter, Duration wait) throws Exception {
    return also == null
        ? adapter.acquire(lock, wait)
        : adapter.acquireAll(Stream.concat(Stream.of(lock), also.stream()).toList(), wait);
  }

  private boolean release(Adapter adapter) throws Exception {
    return raises ? adapter.releaseByError(lock) : adapter.release(lock);
  }

  private Map<String, Object> unknownOutcome() {
    return switch (op) {
      case "acquire" -> Map.of("result", "refused", "definite", false);
      case "release" -> Map.of("result", "released", "outcome", "unknown");
      case "check", "extend", "read", "write" -> Map.of("result", "unknown");
      default -> Map.of("result", "failed");
    };
  }

  private Map<String, Object> init(Adapter adapter) throws Exception {
    Duration lease = Duration.ofMillis(leaseMs);
    About about = adapter.init(new Settings(client, life, locks, lease, endpoints, options));
    Map<String, Object> ready = new HashMap<>(Map.of("result", "ready"));
    ready.put("name", about.name());
    ready.put("version", about.version());
    ready.put("resource", adapter instanceof Resource);
    for (About.Feature feature : About.Feature.values()) {
      ready.put(feature.name().toLowerCase(Locale.ROOT), about.features().contains(feature));
    }
    ready.remove("concurrent", false);
    ready.remove("cancels", false);
    return ready;
  }

  private static Map<String, Object> granted(Grant grant) {
    Map<String, Object> granted = new HashMap<>(Map.of("result", "granted"));
    grant.token().ifPresent(token -> granted.put("token", token));
    grant.validity().ifPresent(valid -> granted.put("valid_ms", Math.max(0, valid.toMillis())));
    return granted;
  }

  private static Map<String, Object> written(OptionalLong version) {
    return version.isPresent()
        ? Map.of("result", "written", "version", version.getAsLong())
        : Map.of("result", "rejected");
  }
}
