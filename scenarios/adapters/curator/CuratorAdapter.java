import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import locklab.adapter.About;
import locklab.adapter.About.Feature;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.zookeeper.data.Stat;

/** Curator's mutex or leader latch. The token is the czxid of the holder's node. */
final class CuratorAdapter implements Adapter {
  /** A granted lock: its node, and how to release it. */
  private record Hold(String path, AutoCloseable release) {}

  /** Exposes the protected path of the mutex's node. */
  private static final class Mutex extends InterProcessMutex {
    Mutex(CuratorFramework client, String path) {
      super(client, path);
    }

    String path() {
      return getLockPath();
    }
  }

  private final Map<String, Hold> holds = new ConcurrentHashMap<>();
  private final Set<String> lost = ConcurrentHashMap.newKeySet();
  private final AtomicInteger disconnects = new AtomicInteger();
  private CuratorFramework client;
  private boolean plain;
  private boolean latch;
  private boolean cancelsWaits;

  public static void main(String[] args) {
    Locklab.run(new CuratorAdapter());
  }

  @Override
  public About init(Settings settings) throws IOException, InterruptedException {
    plain = settings.flag("plain");
    latch = settings.flag("latch");
    cancelsWaits = settings.flag("cancels_waits");
    CuratorFrameworkFactory.Builder builder =
        CuratorFrameworkFactory.builder()
            .connectString(String.join(",", settings.endpoints()))
            // The servers advertise their own addresses, which would bypass the injected faults.
            .ensembleTracker(false)
            .retryPolicy(new ExponentialBackoffRetry(1000, 3));
    if (!settings.flag("defaults")) {
      int lease = Math.toIntExact(settings.lease().toMillis());
      builder.sessionTimeoutMs(lease).connectionTimeoutMs(lease);
    }
    client = builder.build();
    Set<Feature> features = EnumSet.of(Feature.LEASES, Feature.RENEWS, Feature.FAIR);
    if (!plain) {
      features.addAll(Set.of(Feature.TOKENS, Feature.NOTIFIES));
      client.getConnectionStateListenable().addListener((source, state) -> stateChanged(state));
    }
    client.start();
    client.blockUntilConnected();
    return new About("Curator", About.versionOf("org.apache.curator", "curator-recipes"), features);
  }

  /** Curator's documentation advises treating a suspended connection as a lost lock. */
  private void stateChanged(ConnectionState state) {
    if (!state.isConnected()) {
      disconnects.incrementAndGet();
      holds.keySet().stream().filter(lost::add).forEach(Locklab::lost);
    }
  }

  @Override
  public Optional<Grant> acquire(String lock, Duration wait) throws Exception {
    int disconnectsBefore = disconnects.get();
    Hold hold = latch ? lead("/locks/" + lock, wait) : lock("/locks/" + lock, wait);
    if (hold == null) {
      return Optional.empty();
    }
    if (cancelsWaits && disconnects.get() != disconnectsBefore) {
      // The node may belong to a session that Curator has replaced, and that is about to expire.
      hold.release().close();
      return Optional.empty();
    }
    lost.remove(lock);
    holds.put(lock, hold);
    try {
      return Optional.of(plain ? Grant.PLAIN : Grant.PLAIN.withToken(czxid(hold)));
    } catch (Exception error) {
      holds.remove(lock).release().close();
      throw error;
    }
  }

  private Hold lock(String path, Duration wait) throws Exception {
    Mutex mutex = new Mutex(client, path);
    boolean granted = mutex.acquire(wait.toMillis(), MILLISECONDS);
    return granted ? new Hold(mutex.path(), mutex::release) : null;
  }

  private Hold lead(String path, Duration wait) throws Exception {
    LeaderLatch candidate = new LeaderLatch(client, path);
    candidate.start();
    if (candidate.await(wait.toMillis(), MILLISECONDS)) {
      return new Hold(candidate.getOurPath(), candidate);
    }
    candidate.close();
    return null;
  }

  private long czxid(Hold hold) throws Exception {
    Stat stat = new Stat();
    client.getData().storingStatIn(stat).forPath(hold.path());
    return stat.getCzxid();
  }

  @Override
  public boolean check(String lock) {
    return !lost.contains(lock);
  }

  @Override
  public boolean release(String lock) throws Exception {
    Hold hold = holds.get(lock);
    if (hold == null) {
      // An earlier call has released it, and then reported that it could not look for the node.
      return false;
    }
    // The application has stopped its work, so it needs no notice of a loss.
    lost.add(lock);
    try {
      // A release succeeds whether or not the node still exists.
      return client.checkExists().forPath(hold.path()) != null;
    } finally {
      hold.release().close();
      holds.remove(lock, hold);
    }
  }
}
