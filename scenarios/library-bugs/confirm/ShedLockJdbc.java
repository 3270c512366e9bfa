import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.provider.jdbc.JdbcLockProvider;
import org.postgresql.ds.PGSimpleDataSource;

/**
 * shedlock-provider-jdbc 6.9.2: a late unlock frees the next holder's lock, and a client whose first
 * INSERT fails never gets the lock.
 *
 * <p>Usage: java -cp JARS ShedLockJdbc.java PORT, with a disposable PostgreSQL on 127.0.0.1:PORT that
 * trusts the user postgres.
 */
final class ShedLockJdbc {
  public static void main(String[] args) throws SQLException, InterruptedException {
    PGSimpleDataSource database = new PGSimpleDataSource();
    database.setUrl("jdbc:postgresql://127.0.0.1:" + args[0] + "/postgres?user=postgres");
    try (Connection connection = database.getConnection()) {
      connection.createStatement().execute(
          "DROP TABLE IF EXISTS shedlock; CREATE TABLE shedlock (name text PRIMARY KEY,"
              + " lock_until timestamp, locked_at timestamp, locked_by text)");
    }

    SimpleLock late = lock(new JdbcLockProvider(database), "late", 1).orElseThrow();
    Thread.sleep(1500);
    lock(new JdbcLockProvider(database), "late", 60).orElseThrow();
    late.unlock();
    Thread.sleep(100);
    if (lock(new JdbcLockProvider(database), "late", 60).isPresent()) {
      System.out.println("BUG: a late unlock freed the next holder's lock");
    }

    // The first connection is closed, as if the server had reset it. The later ones work.
    PGSimpleDataSource flaky =
        new PGSimpleDataSource() {
          private boolean hasFailed;

          @Override
          public Connection getConnection() throws SQLException {
            Connection connection = database.getConnection();
            if (!hasFailed) {
              hasFailed = true;
              connection.close();
            }
            return connection;
          }
        };
    LockProvider provider = new JdbcLockProvider(flaky);
    lock(provider, "new", 1);
    Thread.sleep(3000);
    if (lock(provider, "new", 1).isEmpty()) {
      System.out.println("BUG: after a failed INSERT, a lock that nobody holds is refused");
    }
  }

  private static Optional<SimpleLock> lock(LockProvider provider, String name, int seconds) {
    Duration lease = Duration.ofSeconds(seconds);
    return provider.lock(new LockConfiguration(Instant.now(), name, lease, Duration.ZERO));
  }
}
