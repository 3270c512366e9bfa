package locklab.adapter;

import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The result of a successful acquire.
 *
 * @param token the fencing token, if the library has one
 * @param validity how long the holder may rely on the grant, if the library says so
 */
public record Grant(OptionalLong token, Optional<Duration> validity) {
  /** A grant without a token or a validity. */
  public static final Grant PLAIN = new Grant(OptionalLong.empty(), Optional.empty());

  /** Returns this grant with a fencing token. */
  public Grant withToken(long token) {
    return new Grant(OptionalLong.of(token), validity);
  }

  /** Returns this grant with a validity. */
  public Grant validFor(Duration validity) {
    return new Grant(token, Optional.of(validity));
  }
}
