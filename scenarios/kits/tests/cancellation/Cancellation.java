import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import locklab.adapter.About;
import locklab.adapter.About.Feature;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;

/** Uses timeouts, cancellation and several holders in the Java kit. */
class Cancellation implements Adapter {
  final CompletableFuture<Boolean> freed = new CompletableFuture<>();
  final CompletableFuture<Boolean> undone = new CompletableFuture<>();

  public static void main(String[] args) {
    Locklab.run(new Cancellation());
  }

  static void block(String lock) throws InterruptedException {
    if (lock.equals("blocks")) {
      Thread.sleep(60000);
    }
  }

  public About init(Settings settings) {
    return About.of("fake", "1", Feature.CANCELS, Feature.CONCURRENT);
  }

  public Optional<Grant> acquire(String lock, Duration wait) throws Exception {
    block(lock);
    boolean isGranted =
        Locklab.within(
            wait, () -> lock.equals("late") ? freed.get() : lock.equals("yes"), () -> undone.complete(true));
    return isGranted ? Optional.of(Grant.PLAIN) : Optional.empty();
  }

  public boolean release(String lock) throws Exception {
    block(lock);
    freed.complete(true);
    return undone.get();
  }
}
