package locklab.adapter;

import java.util.Set;

/** The library under test and its features. */
public record About(String name, String version, Set<Feature> features) {
  /** An optional feature of a lock. */
  public enum Feature {
    /** The lock of a crashed client expires. */
    LEASES,
    /** Grants carry fencing tokens. */
    TOKENS,
    /** The library renews leases in the background. */
    RENEWS,
    /** A holder may acquire its lock again. */
    REENTRANT
  }

  /** Describes a library that has exactly the given features. */
  public static About of(String name, String version, Feature... features) {
    return new About(name, version, Set.of(features));
  }
}
