package example;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import locklab.adapter.About;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.params.SetParams;

/** A small Redis lock: SET NX PX with a random value, and a release that compares the value. */
final class RedisLock implements Adapter {
  private static final String RELEASE =
      "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end";

  private final Map<String, String> values = new HashMap<>();
  private RedisClient redis;
  private SetParams ifFree;

  public static void main(String[] args) {
    Locklab.run(new RedisLock());
  }

  @Override
  public About init(Settings settings) {
    redis = RedisClient.create(HostAndPort.from(settings.endpoints().get(0)));
    ifFree = SetParams.setParams().nx().px(settings.lease().toMillis());
    return About.of("java-example", "1", About.Feature.LEASES, About.Feature.CANCELS);
  }

  @Override
  public Optional<Grant> acquire(String lock, Duration wait) throws InterruptedException {
    String value = UUID.randomUUID().toString();
    long start = System.nanoTime();
    while (redis.set(lock, value, ifFree) == null) {
      if (System.nanoTime() - start > wait.toNanos()) {
        return Optional.empty();
      }
      Thread.sleep(10);
    }
    values.put(lock, value);
    return Optional.of(Grant.PLAIN);
  }

  @Override
  public boolean check(String lock) {
    return values.get(lock).equals(redis.get(lock));
  }

  @Override
  public boolean release(String lock) {
    return redis.eval(RELEASE, 1, lock, values.get(lock)) != null;
  }
}
