import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/**
 * Redisson: the watchdog does not renew a lock after an earlier hold was lost (3.12.5), or after
 * another thread held it reentrantly (3.45.1).
 *
 * <p>Usage: java -cp JARS RedissonRenewal.java PORT, with a disposable Redis on 127.0.0.1:PORT.
 */
final class RedissonRenewal {
  private static final long LEASE_MS = 3000;

  public static void main(String[] args) throws InterruptedException {
    Config config = new Config().setCodec(StringCodec.INSTANCE).setLockWatchdogTimeout(LEASE_MS);
    config.useSingleServer().setAddress("redis://127.0.0.1:" + args[0]);
    RedissonClient client = Redisson.create(config);

    RLock lost = client.getLock("after-loss");
    lost.lock();
    client.getKeys().delete("after-loss");
    Thread.sleep(LEASE_MS);
    holdAndReport(lost);

    RLock reentered = client.getLock("after-reentry");
    Thread other =
        new Thread(
            () -> {
              reentered.lock();
              reentered.lock();
              reentered.unlock();
              reentered.unlock();
            });
    other.start();
    other.join();
    holdAndReport(reentered);
    client.shutdown();
  }

  private static void holdAndReport(RLock lock) throws InterruptedException {
    lock.lock();
    Thread.sleep(2 * LEASE_MS);
    String result = lock.isHeldByCurrentThread() ? "ok" : "BUG: the lock was not renewed";
    System.out.println(lock.getName() + ": " + result);
  }
}
