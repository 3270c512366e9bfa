import java.time.Duration;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import org.springframework.integration.jdbc.lock.DefaultLockRepository;
import org.springframework.integration.jdbc.lock.JdbcLockRegistry;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;

/**
 * Spring Integration JDBC 7.2.1: reentry hides a loss, a client that stalls before its commit
 * blocks the others, and the grant that follows is already expired.
 *
 * <p>Usage: java -cp JARS SpringJdbc.java PORT, with a disposable PostgreSQL on 127.0.0.1:PORT that
 * trusts the user postgres.
 */
final class SpringJdbc {
  private static final Duration TTL = Duration.ofSeconds(2);

  public static void main(String[] args) throws InterruptedException {
    var source =
        new DriverManagerDataSource("jdbc:postgresql://127.0.0.1:" + args[0] + "/?user=postgres");
    new JdbcTemplate(source)
        .execute(
            "DROP TABLE IF EXISTS int_lock; CREATE TABLE int_lock (lock_key char(36),"
                + " region varchar(100), client_id char(36), created_date timestamp,"
                + " expired_after timestamp, PRIMARY KEY (lock_key, region))");
    var healthy = new JdbcTransactionManager(source);
    Lock first = client(healthy);
    Lock second = client(healthy);

    first.lock();
    second.lock();
    second.unlock();
    try {
      first.lock();
      first.unlock();
      first.unlock();
      System.out.println("BUG: after reentry, the loss was not reported");
    } catch (IllegalStateException | java.util.ConcurrentModificationException expired) {
      System.out.println("ok");
    }

    var stallsAndDies =
        new JdbcTransactionManager(source) {
          @Override
          protected void doCommit(DefaultTransactionStatus status) {
            LockSupport.parkNanos(TTL.multipliedBy(5).toNanos());
            doRollback(status);
          }
        };
    new Thread(client(stallsAndDies)::tryLock).start();
    Thread.sleep(1000);
    long start = System.nanoTime();
    boolean isGranted = second.tryLock();
    long waited = Duration.ofNanos(System.nanoTime() - start).toSeconds();
    System.out.println(waited > TTL.toSeconds() ? "BUG: tryLock() took " + waited + " s" : "ok");
    System.out.println(isGranted && first.tryLock() ? "BUG: its grant was already expired" : "ok");
  }

  private static Lock client(JdbcTransactionManager transactions) {
    var repository = new DefaultLockRepository(transactions.getDataSource());
    repository.setTransactionManager(transactions);
    repository.afterPropertiesSet();
    repository.afterSingletonsInstantiated();
    return new JdbcLockRegistry(repository, TTL).obtain("job");
  }
}
