package locklab.adapter;

import java.io.IOException;
import java.io.InputStream;
import java.util.Properties;
import java.util.Set;

/** The library under test and its features. */
public record About(String name, String version, Set<Feature> features) {
  /** An optional feature of a lock. */
  public enum Feature {
    /** The lock of an unresponsive client expires. Otherwise it ends with the connection. */
    LEASES,
    /** Grants carry fencing tokens. */
    TOKENS,
    /** The library renews leases in the background. */
    RENEWS,
    /** A holder may acquire its lock again. */
    REENTRANT,
    /** The adapter calls {@link Locklab#lost} when the library detects a loss. */
    NOTIFIES,
    /** Waiters are granted the lock in the order of their requests. */
    FAIR,
    /** The adapter implements {@link Adapter#extend}. */
    EXTENDS,
    /** The lock is a read-write lock, and the adapter implements {@link Adapter#readers}. */
    MODES,
    /** Several threads may use the adapter at once, and compete for locks as clients do. */
    CONCURRENT,
    /** {@code acquire} and {@code release} throw an exception when their thread is interrupted. */
    CANCELS
  }

  /** Describes a library that has exactly the given features. */
  public static About of(String name, String version, Feature... features) {
    return new About(name, version, Set.of(features));
  }

  /** Returns the version of a Maven artifact on the class path, or {@code unknown}. */
  public static String versionOf(String group, String artifact) throws IOException {
    Properties properties = new Properties();
    String path = "/META-INF/maven/" + group + "/" + artifact + "/pom.properties";
    try (InputStream file = About.class.getResourceAsStream(path)) {
      if (file != null) {
        properties.load(file);
      }
    }
    return properties.getProperty("version", "unknown");
  }
}
