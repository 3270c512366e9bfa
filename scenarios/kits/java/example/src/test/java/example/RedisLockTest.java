package example;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RedisLockTest {
  private static void assertSucceeds(String... command) throws Exception {
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertEquals(0, process.waitFor(), output);
  }

  @Test
  void adapterFollowsTheProtocol() throws Exception {
    assertSucceeds("locklab", "adapter", "check", ".");
  }

  @ParameterizedTest
  @ValueSource(strings = {"calm", "holder-crash"})
  void promisesHold(String scenario) throws Exception {
    assertSucceeds("locklab", "real", ".", "--scenario", scenario);
  }
}
