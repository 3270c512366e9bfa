import java.util.concurrent.locks.Lock;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.jedis.JedisConnectionFactory;
import org.springframework.integration.redis.util.RedisLockRegistry;

/**
 * Spring Integration: a reentrant acquire takes an expired lock again, although another client has
 * held it since. The outer release then succeeds, so the holder never learns of the loss.
 *
 * <p>Usage: java -cp JARS SpringReentry.java PORT, with a disposable Redis on 127.0.0.1:PORT.
 */
final class SpringReentry {
  private static final long LEASE_MS = 1000;

  public static void main(String[] args) throws InterruptedException {
    var server = new RedisStandaloneConfiguration("127.0.0.1", Integer.parseInt(args[0]));
    var connections = new JedisConnectionFactory(server);
    connections.afterPropertiesSet();
    Lock holder = new RedisLockRegistry(connections, "locks", LEASE_MS).obtain("job");
    Lock other = new RedisLockRegistry(connections, "locks", LEASE_MS).obtain("job");

    for (boolean reenters : new boolean[] {false, true}) {
      holder.lock();
      other.lock();
      other.unlock();
      String result = "BUG: the loss was not reported";
      try {
        if (reenters) {
          holder.lock();
          holder.unlock();
        }
        holder.unlock();
      } catch (IllegalStateException | java.util.ConcurrentModificationException expired) {
        result = "ok";
      }
      System.out.println((reenters ? "with" : "without") + " reentry: " + result);
    }
    connections.destroy();
  }
}
