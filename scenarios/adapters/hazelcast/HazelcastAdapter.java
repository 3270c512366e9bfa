import static java.util.concurrent.TimeUnit.MILLISECONDS;

import com.hazelcast.client.HazelcastClient;
import com.hazelcast.client.config.ClientConfig;
import com.hazelcast.core.HazelcastInstance;
import com.hazelcast.cp.lock.FencedLock;
import com.hazelcast.instance.BuildInfoProvider;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import locklab.adapter.About;
import locklab.adapter.About.Feature;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;

/** Hazelcast's FencedLock. The token is its fence. */
final class HazelcastAdapter implements Adapter {
  private final Map<String, FencedLock> locks = new HashMap<>();
  private HazelcastInstance client;

  public static void main(String[] args) {
    Locklab.run(new HazelcastAdapter());
  }

  @Override
  public About init(Settings settings) {
    ClientConfig config = new ClientConfig().setProperty("hazelcast.logging.type", "none");
    config.getNetworkConfig().setAddresses(settings.endpoints());
    config.getNetworkConfig().getAutoDetectionConfig().setEnabled(false);
    config.getMetricsConfig().setEnabled(false);
    client = HazelcastClient.newHazelcastClient(config);
    String version = BuildInfoProvider.getBuildInfo().getVersion();
    return About.of(
        "Hazelcast", version, Feature.LEASES, Feature.RENEWS, Feature.TOKENS, Feature.REENTRANT);
  }

  @Override
  public Optional<Grant> acquire(String lock, Duration wait) {
    FencedLock mine = locks.computeIfAbsent(lock, client.getCPSubsystem()::getLock);
    long fence = mine.tryLockAndGetFence(wait.toMillis(), MILLISECONDS);
    boolean granted = fence != FencedLock.INVALID_FENCE;
    return granted ? Optional.of(Grant.PLAIN.withToken(fence)) : Optional.empty();
  }

  @Override
  public boolean check(String lock) {
    try {
      return locks.get(lock).isLockedByCurrentThread();
    } catch (IllegalMonitorStateException lost) {
      return false;
    }
  }

  @Override
  public boolean release(String lock) {
    try {
      locks.get(lock).unlock();
      return true;
    } catch (IllegalMonitorStateException lost) {
      return false;
    }
  }
}
