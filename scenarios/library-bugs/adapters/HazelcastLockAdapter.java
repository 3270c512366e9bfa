import static java.util.concurrent.TimeUnit.MILLISECONDS;

import com.hazelcast.client.HazelcastClient;
import com.hazelcast.client.config.ClientConfig;
import com.hazelcast.core.HazelcastInstance;
import java.time.Duration;
import java.util.Optional;
import locklab.adapter.About;
import locklab.adapter.About.Feature;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;

/** The ILock of Hazelcast 3. */
final class HazelcastLockAdapter implements Adapter {
  private HazelcastInstance client;

  public static void main(String[] args) {
    Locklab.run(new HazelcastLockAdapter());
  }

  @Override
  public About init(Settings settings) throws Exception {
    ClientConfig config = new ClientConfig().setProperty("hazelcast.logging.type", "none");
    config.setProperty("hazelcast.client.heartbeat.interval", "1000");
    config.setProperty("hazelcast.client.heartbeat.timeout", "3000");
    config.getNetworkConfig().setAddresses(settings.endpoints()).setConnectionTimeout(1000);
    config.getNetworkConfig().setConnectionAttemptLimit(0).setConnectionAttemptPeriod(500);
    client = HazelcastClient.newHazelcastClient(config);
    String version = About.versionOf("com.hazelcast", "hazelcast");
    return About.of("Hazelcast ILock", version, Feature.LEASES, Feature.RENEWS);
  }

  @Override
  public Optional<Grant> acquire(String lock, Duration wait) throws InterruptedException {
    boolean granted = client.getLock(lock).tryLock(wait.toMillis(), MILLISECONDS);
    return granted ? Optional.of(Grant.PLAIN) : Optional.empty();
  }

  @Override
  public boolean check(String lock) {
    return client.getLock(lock).isLockedByCurrentThread();
  }

  @Override
  public boolean release(String lock) {
    try {
      client.getLock(lock).unlock();
      return true;
    } catch (IllegalMonitorStateException lost) {
      return false;
    }
  }
}
