import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import locklab.adapter.About;
import locklab.adapter.About.Feature;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Redisson's RLock with its watchdog, from several threads, using only the API of early 3.x releases. */
final class RedissonAdapter implements Adapter {
  private RedissonClient client;

  public static void main(String[] args) {
    Locklab.run(new RedissonAdapter());
  }

  @Override
  public About init(Settings settings) throws IOException {
    // The default codec of these releases does not load on Java 17.
    Config config = new Config().setThreads(2).setNettyThreads(2).setCodec(StringCodec.INSTANCE);
    config.setLockWatchdogTimeout(settings.lease().toMillis());
    String address = "redis://" + settings.endpoints().get(0);
    config.useSingleServer().setAddress(address).setConnectionMinimumIdleSize(1);
    client = Redisson.create(config);
    String version = About.versionOf("org.redisson", "redisson");
    return About.of(
        "Redisson", version, Feature.LEASES, Feature.RENEWS, Feature.REENTRANT, Feature.CONCURRENT);
  }

  @Override
  public Optional<Grant> acquire(String name, Duration wait) throws InterruptedException {
    boolean granted = client.getLock(name).tryLock(wait.toMillis(), MILLISECONDS);
    return granted ? Optional.of(Grant.PLAIN) : Optional.empty();
  }

  @Override
  public boolean check(String name) {
    return client.getLock(name).isHeldByCurrentThread();
  }

  @Override
  public boolean release(String name) {
    try {
      client.getLock(name).unlock();
      return true;
    } catch (IllegalMonitorStateException notHeld) {
      return false;
    }
  }
}
