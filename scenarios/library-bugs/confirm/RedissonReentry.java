import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/**
 * Redisson 4.8.0: a reentrant acquire takes a lost lock again, although another client has held it
 * since. Only the outer release fails.
 *
 * <p>Usage: java -cp JARS RedissonReentry.java PORT, with a disposable Redis on 127.0.0.1:PORT.
 */
final class RedissonReentry {
  public static void main(String[] args) {
    Config config = new Config();
    config.useSingleServer().setAddress("redis://127.0.0.1:" + args[0]);
    RedissonClient client = Redisson.create(config);
    RedissonClient other = Redisson.create(config);

    RLock lock = client.getLock("job");
    lock.lock();
    // This stands for an expiry during a pause.
    other.getKeys().delete("job");
    other.getLock("job").lock();
    other.getLock("job").unlock();
    lock.lock();
    System.out.println(lock.isHeldByCurrentThread() ? "BUG: the loss is concealed" : "ok");
    client.shutdown();
    other.shutdown();
  }
}
