import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import locklab.adapter.About;
import locklab.adapter.About.Feature;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;
import org.apache.curator.ensemble.fixed.FixedEnsembleProvider;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.leader.LeaderLatchListener;
import org.apache.curator.framework.recipes.locks.InterProcessSemaphoreMutex;
import org.apache.curator.retry.ExponentialBackoffRetry;

/** Curator's InterProcessSemaphoreMutex, or its LeaderLatch with the option {@code latch}. */
final class CuratorRecipesAdapter implements Adapter {
  private record Hold(BooleanSupplier isHeld, AutoCloseable release) {}

  /** A latch that loses its leadership stands again. This closes it after its first term. */
  private static final class OneTerm implements LeaderLatchListener, AutoCloseable {
    private final String name;
    private final LeaderLatch candidate;
    private final AtomicBoolean isClosed = new AtomicBoolean();

    OneTerm(String name, LeaderLatch candidate) {
      this.name = name;
      this.candidate = candidate;
    }

    @Override
    public void isLeader() {}

    @Override
    public void notLeader() {
      if (!isClosed.get()) {
        Locklab.lost(name);
      }
      close();
    }

    @Override
    public void close() {
      try {
        if (!isClosed.getAndSet(true)) {
          candidate.close();
        }
      } catch (IOException error) {
        throw new UncheckedIOException(error);
      }
    }
  }

  private final ThreadLocal<Map<String, Hold>> holds = ThreadLocal.withInitial(HashMap::new);
  private final AtomicInteger disconnects = new AtomicInteger();
  private CuratorFramework client;
  private boolean latch;

  public static void main(String[] args) {
    Locklab.run(new CuratorRecipesAdapter());
  }

  @Override
  public About init(Settings settings) throws IOException, InterruptedException {
    latch = settings.flag("latch");
    int lease = Math.toIntExact(settings.lease().toMillis());
    FixedEnsembleProvider servers =
        new FixedEnsembleProvider(String.join(",", settings.endpoints()), false) {
          // The servers advertise their own addresses, which would bypass the injected faults.
          @Override
          public void setConnectionString(String advertised) {}
        };
    client =
        CuratorFrameworkFactory.builder()
            .ensembleProvider(servers)
            .sessionTimeoutMs(lease)
            .connectionTimeoutMs(lease)
            .retryPolicy(new ExponentialBackoffRetry(1000, 3))
            .build();
    client
        .getConnectionStateListenable()
        .addListener((source, state) -> disconnects.addAndGet(state.isConnected() ? 0 : 1));
    client.start();
    client.blockUntilConnected();
    String version = About.versionOf("org.apache.curator", "curator-recipes");
    EnumSet<Feature> features =
        EnumSet.of(Feature.LEASES, Feature.RENEWS, Feature.CONCURRENT, Feature.CANCELS);
    if (latch) {
      features.add(Feature.NOTIFIES);
    }
    return About.of("Curator", version, features.toArray(Feature[]::new));
  }

  @Override
  public Optional<Grant> acquire(String name, Duration wait) throws Exception {
    Optional<Hold> hold = latch ? lead(name, wait) : lock("/locks/" + name, wait);
    hold.ifPresent(it -> holds.get().put(name, it));
    return hold.map(it -> Grant.PLAIN);
  }

  private Optional<Hold> lock(String path, Duration wait) throws Exception {
    InterProcessSemaphoreMutex mutex = new InterProcessSemaphoreMutex(client, path);
    if (!mutex.acquire(wait.toMillis(), MILLISECONDS)) {
      return Optional.empty();
    }
    // Curator's documentation advises treating a suspended connection as a lost lock.
    int atGrant = disconnects.get();
    return Optional.of(new Hold(() -> disconnects.get() == atGrant, mutex::release));
  }

  private Optional<Hold> lead(String name, Duration wait) throws Exception {
    LeaderLatch candidate = new LeaderLatch(client, "/locks/" + name);
    candidate.start();
    boolean leads = false;
    try {
      leads = candidate.await(wait.toMillis(), MILLISECONDS);
    } finally {
      if (!leads) {
        candidate.close();
      }
    }
    if (!leads) {
      return Optional.empty();
    }
    OneTerm term = new OneTerm(name, candidate);
    int atGrant = disconnects.get();
    candidate.addListener(term, task -> new Thread(task).start());
    BooleanSupplier isHeld = () -> candidate.hasLeadership() && disconnects.get() == atGrant;
    return Optional.of(new Hold(isHeld, term));
  }

  @Override
  public boolean check(String name) {
    return holds.get().get(name).isHeld().getAsBoolean();
  }

  @Override
  public boolean release(String name) throws Exception {
    // A recipe can be released once. After an interrupt, Curator deletes its node in the background.
    Hold hold = holds.get().remove(name);
    if (hold == null) {
      throw new IllegalStateException("an earlier release was interrupted");
    }
    boolean wasHeld = hold.isHeld().getAsBoolean();
    hold.release().close();
    if (!wasHeld) {
      throw new IOException("the connection was suspended during the hold");
    }
    return true;
  }
}
