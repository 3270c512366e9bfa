import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.net.URI;
import java.time.Duration;
import java.util.Optional;
import locklab.adapter.About;
import locklab.adapter.About.Feature;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.integration.redis.util.RedisLockRegistry;

/** Spring Integration's RedisLockRegistry on Jedis. */
final class SpringRedisAdapter implements Adapter {
  private RedisLockRegistry registry;
  private StringRedisTemplate redis;

  public static void main(String[] args) {
    Locklab.run(new SpringRedisAdapter());
  }

  @Override
  public About init(Settings settings) {
    URI server = URI.create("redis://" + settings.endpoints().get(0));
    var configuration = new RedisStandaloneConfiguration(server.getHost(), server.getPort());
    var connections = new JedisConnectionFactory(configuration);
    connections.afterPropertiesSet();
    redis = new StringRedisTemplate(connections);
    registry = new RedisLockRegistry(connections, "locks", settings.lease().toMillis());
    String version = RedisLockRegistry.class.getPackage().getImplementationVersion();
    return About.of("Spring Integration", version, Feature.LEASES, Feature.REENTRANT);
  }

  @Override
  public Optional<Grant> acquire(String name, Duration wait) throws InterruptedException {
    if (!registry.obtain(name).tryLock(wait.toMillis(), MILLISECONDS)) {
      return Optional.empty();
    }
    return Optional.of(Grant.PLAIN);
  }

  @Override
  public boolean release(String name) {
    try {
      registry.obtain(name).unlock();
      return true;
    } catch (IllegalStateException expired) {
      return false;
    }
  }
}
