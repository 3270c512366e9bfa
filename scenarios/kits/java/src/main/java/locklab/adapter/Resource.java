package locklab.adapter;

import java.util.OptionalLong;

/**
 * Implemented by an {@link Adapter} that guards its own resource instead of Locklab's storage. A
 * version is the number of writes so far.
 */
public interface Resource {
  /** Returns the current version. */
  long read(String lock) throws Exception;

  /**
   * Durably replaces the resource. It must not compare {@code basedOn} with the current version:
   * preventing lost updates is the job of the lock.
   *
   * @return the new version, or empty if the resource rejected the write
   */
  OptionalLong write(String lock, long basedOn) throws Exception;
}
