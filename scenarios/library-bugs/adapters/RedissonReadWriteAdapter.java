import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import locklab.adapter.About;
import locklab.adapter.About.Feature;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Redisson's RReadWriteLock with its watchdog. */
final class RedissonReadWriteAdapter implements Adapter {
  private Function<String, RLock> locks;
  private RedissonReadWriteAdapter readers;

  public static void main(String[] args) {
    Locklab.run(new RedissonReadWriteAdapter());
  }

  @Override
  public About init(Settings settings) throws IOException {
    Config config = new Config().setThreads(2).setNettyThreads(2);
    config.setLockWatchdogTimeout(settings.lease().toMillis());
    String address = "redis://" + settings.endpoints().get(0);
    config.useSingleServer().setAddress(address).setConnectionMinimumIdleSize(1);
    RedissonClient client = Redisson.create(config);
    locks = name -> client.getReadWriteLock(name).writeLock();
    readers = new RedissonReadWriteAdapter();
    readers.locks = name -> client.getReadWriteLock(name).readLock();
    return About.of(
        "Redisson",
        About.versionOf("org.redisson", "redisson"),
        Feature.LEASES,
        Feature.RENEWS,
        Feature.REENTRANT,
        Feature.MODES,
        Feature.CONCURRENT);
  }

  @Override
  public Adapter readers() {
    return readers;
  }

  @Override
  public Optional<Grant> acquire(String name, Duration wait) throws InterruptedException {
    boolean granted = locks.apply(name).tryLock(wait.toMillis(), MILLISECONDS);
    return granted ? Optional.of(Grant.PLAIN) : Optional.empty();
  }

  @Override
  public boolean check(String name) {
    return locks.apply(name).isHeldByCurrentThread();
  }

  @Override
  public boolean release(String name) {
    try {
      locks.apply(name).unlock();
      return true;
    } catch (IllegalMonitorStateException notHeld) {
      return false;
    }
  }
}
