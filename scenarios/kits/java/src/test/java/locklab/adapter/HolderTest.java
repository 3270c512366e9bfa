package locklab.adapter;

import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(120)
class HolderTest implements Adapter {
  private final BlockingQueue<String> requests = new LinkedBlockingQueue<>();
  private final BlockingQueue<String> responses = new LinkedBlockingQueue<>();
  private final CountDownLatch free = new CountDownLatch(1);
  private final CountDownLatch undone = new CountDownLatch(1);

  @Override
  public About init(Settings settings) {
    return About.of("fake", "1", About.Feature.CANCELS);
  }

  @Override
  public Optional<Grant> acquire(String lock, Duration wait) throws Exception {
    Locklab.within(
        wait,
        () -> {
          free.await();
          return true;
        },
        undone::countDown);
    return Optional.of(Grant.PLAIN);
  }

  @Override
  public boolean release(String lock) {
    return lock.charAt(9) == 'x';
  }

  @Override
  public Optional<Grant> acquireAll(List<String> locks, Duration wait) {
    throw new IllegalStateException(locks.toString());
  }

  @Override
  public boolean releaseByError(String lock) {
    return true;
  }

  @Test
  void cancelsAbandonsAndNamesABug() throws Exception {
    Thread server = new Thread(() -> Locklab.serve(this, Stream.generate(this::next), writer()));
    server.setDaemon(true);
    server.start();
    expect("{id:1,op:init,options:{lacks:[check,timed-acquire]}}", "\"cancels\":true");
    requests.add("{id:2,op:acquire,lock:L1,wait_ms:3600000}");
    expect("{id:2,op:cancel}", "cancelled");
    expect("{id:3,op:acquire,lock:L1,wait_ms:0}", "still waiting");
    expect("{id:4,op:check,lock:L1}", "held");
    free.countDown();
    undone.await();
    expect("{id:5,op:acquire,lock:L1,wait_ms:3600000}", "granted");
    expect("{id:6,op:release,lock:L1}", "adapter bug at HolderTest.java:");
    expect("{id:7,op:acquire,lock:L2,also:[L1]}", "[L2, L1]");
    expect("{id:8,op:release,lock:L2,raises:true}", "done");
  }

  private void expect(String request, String part) throws InterruptedException {
    requests.add(request);
    String response = responses.take();
    assertTrue(response.contains(part), response);
  }

  private String next() {
    try {
      return requests.take();
    } catch (InterruptedException error) {
      throw new IllegalStateException(error);
    }
  }

  private PrintWriter writer() {
    return new PrintWriter(new StringWriter()) {
      @Override
      public void print(String line) {
        responses.add(line);
      }
    };
  }
}
