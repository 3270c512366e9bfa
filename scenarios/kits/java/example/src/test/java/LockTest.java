import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import java.io.File;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

class LockTest {
  private static void assertSucceeds(String... command) throws Exception {
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    assertEquals(0, process.waitFor(), output);
  }

  @TestFactory
  Stream<DynamicTest> savedFindingsAreFixed() {
    return Stream.ofNullable(new File("findings").listFiles())
        .flatMap(Stream::of)
        .filter(finding -> new File(finding, "case.json").exists())
        .map(File::getPath)
        .map(it -> dynamicTest(it, () -> assertSucceeds("locklab", "replay", it, "--adapter", ".")));
  }

  @Test
  void lockHasNoBugs() throws Exception {
    assertSucceeds("locklab", "test", ".");
  }
}
