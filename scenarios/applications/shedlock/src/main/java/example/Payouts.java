package example;

import javax.sql.DataSource;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.provider.jdbctemplate.JdbcTemplateLockProvider;
import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;

/** Makes one payout at a time. A job that outlasts {@code lockAtMostFor} repeats another's payout. */
@Configuration
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "8s")
public class Payouts {
    public static void main(String[] arguments) {
        new AnnotationConfigApplicationContext(Payouts.class).registerShutdownHook();
    }

    @Bean
    DataSource dataSource() {
        return new DriverManagerDataSource(
                System.getenv("SPRING_DATASOURCE_URL"), System.getenv("SPRING_DATASOURCE_USERNAME"), "");
    }

    @Bean
    LockProvider lockProvider(DataSource source) {
        var configuration = JdbcTemplateLockProvider.Configuration.builder();
        return new JdbcTemplateLockProvider(
                configuration.withJdbcTemplate(new JdbcTemplate(source)).usingDbTime().build());
    }

    @Bean
    Job job(DataSource source) {
        return new Job(new JdbcTemplate(source));
    }

    public static class Job {
        private static final String CONDITION = "1".equals(System.getenv("FIXED")) ? "AND NOT paid" : "";

        private final JdbcTemplate database;

        Job(JdbcTemplate database) {
            this.database = database;
        }

        @Scheduled(fixedRate = 5000)
        @SchedulerLock(name = "payouts", lockAtLeastFor = "1s")
        public void payNext() {
            Integer id = database.queryForObject("SELECT min(id) FROM payouts WHERE NOT paid", Integer.class);
            database.update("""
                    WITH claimed AS (UPDATE payouts SET paid = true WHERE id = ? %s RETURNING id)
                    INSERT INTO transfers SELECT id FROM claimed""".formatted(CONDITION), id);
        }
    }
}
