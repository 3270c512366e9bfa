package locklab.adapter;

import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * One lock client. Pass it to {@link Locklab#run} in {@code main}.
 *
 * <p>All methods are called on one thread, or on one thread per holder if {@link
 * About.Feature#CONCURRENT} is declared, so locks that belong to a thread work as usual. An
 * exception reports an unknown outcome: the request may or may not have taken effect.
 */
public interface Adapter {
  /** Connects to the servers and describes the library. */
  About init(Settings settings) throws Exception;

  /**
   * Acquires the lock, waiting up to {@code wait} for another holder.
   *
   * @return the grant, or empty if the acquire had no effect and never will
   */
  Optional<Grant> acquire(String lock, Duration wait) throws Exception;

  /**
   * Returns whether the lock is still held, as a careful user would check before a write. Omit it if
   * {@code adapter.toml} has {@code lacks = ["check"]}.
   */
  default boolean check(String lock) throws Exception {
    if (Locklab.lacks("check")) {
      return true;
    }
    throw new UnsupportedOperationException("implement check, or set lacks = [\"check\"]");
  }

  /** Releases the lock and returns whether it was held until now. */
  boolean release(String lock) throws Exception;

  /**
   * Like {@link #release}, for a critical section that ends with an error. If the library runs it as
   * a callback, throw an exception there and catch it.
   */
  default boolean releaseByError(String lock) throws Exception {
    return release(lock);
  }

  /**
   * Acquires several locks in one call, if {@code adapter.toml} has {@code several_names = true}.
   * Later calls name the first of them, and concern all.
   */
  default Optional<Grant> acquireAll(List<String> locks, Duration wait) throws Exception {
    throw new UnsupportedOperationException("several_names is set, but acquireAll is not implemented");
  }

  /** Resets the lease to its full duration, and returns whether the lock is still held. */
  default boolean extend(String lock) throws Exception {
    throw new UnsupportedOperationException("EXTENDS is declared, but extend is not implemented");
  }

  /** Returns the adapter for read mode, whose {@code init} is not called. This one writes. */
  default Adapter readers() {
    throw new UnsupportedOperationException("MODES is declared, but readers is not implemented");
  }
}
