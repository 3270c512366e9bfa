import static java.util.concurrent.TimeUnit.MILLISECONDS;

import com.amazonaws.services.dynamodbv2.AcquireLockOptions;
import com.amazonaws.services.dynamodbv2.AmazonDynamoDBLockClient;
import com.amazonaws.services.dynamodbv2.AmazonDynamoDBLockClientOptions;
import com.amazonaws.services.dynamodbv2.CreateDynamoDBTableOptions;
import com.amazonaws.services.dynamodbv2.LockItem;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import locklab.adapter.About;
import locklab.adapter.Adapter;
import locklab.adapter.Grant;
import locklab.adapter.Locklab;
import locklab.adapter.Settings;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.ProvisionedThroughput;
import software.amazon.awssdk.services.dynamodb.model.ResourceInUseException;

/** Amazon's DynamoDB lock client, with its heartbeat thread and without a session monitor. */
final class DynamoDbAdapter implements Adapter {
  private static final String TABLE = "locks";

  private final Map<String, LockItem> items = new HashMap<>();
  private AmazonDynamoDBLockClient client;
  private Duration lease;
  private boolean defaults;
  private boolean plain;

  public static void main(String[] args) {
    // The SDK must use only the local server: no instance metadata, and not the user's profiles.
    System.setProperty("aws.disableEc2Metadata", "true");
    System.setProperty("aws.configFile", "/dev/null");
    System.setProperty("aws.sharedCredentialsFile", "/dev/null");
    Locklab.run(new DynamoDbAdapter());
  }

  @Override
  public About init(Settings settings) throws IOException {
    lease = settings.lease();
    defaults = settings.flag("defaults");
    plain = settings.flag("plain");
    DynamoDbClient dynamoDb =
        DynamoDbClient.builder()
            .endpointOverride(URI.create("http://" + settings.endpoints().get(0)))
            .region(Region.US_EAST_1)
            .credentialsProvider(
                StaticCredentialsProvider.create(AwsBasicCredentials.create("dummy", "dummy")))
            .build();
    createTable(dynamoDb);
    var options =
        AmazonDynamoDBLockClientOptions.builder(dynamoDb, TABLE)
            .withOwnerName(settings.client() + "-" + settings.incarnation());
    if (!defaults) {
      options
          .withTimeUnit(MILLISECONDS)
          .withLeaseDuration(lease.toMillis())
          .withHeartbeatPeriod(lease.toMillis() / 4);
    }
    client = new AmazonDynamoDBLockClient(options.build());
    String version = About.versionOf("com.amazonaws", "dynamodb-lock-client");
    return About.of("DynamoDB Lock Client", version, About.Feature.LEASES, About.Feature.RENEWS);
  }

  private static void createTable(DynamoDbClient dynamoDb) {
    ProvisionedThroughput capacity =
        ProvisionedThroughput.builder().readCapacityUnits(5L).writeCapacityUnits(5L).build();
    try {
      AmazonDynamoDBLockClient.createLockTableInDynamoDB(
          CreateDynamoDBTableOptions.builder(dynamoDb, capacity, TABLE).build());
    } catch (ResourceInUseException exists) {
      // Another client created it.
    }
  }

  @Override
  public Optional<Grant> acquire(String lock, Duration wait) throws InterruptedException {
    // The client always waits for one lease, plus the additional time.
    var options =
        AcquireLockOptions.builder(lock)
            .withTimeUnit(MILLISECONDS)
            .withAdditionalTimeToWaitForLock(Math.max(0, wait.minus(lease).toMillis()));
    if (!defaults) {
      options.withRefreshPeriod(lease.toMillis() / 20);
    }
    Optional<LockItem> item = client.tryAcquireLock(options.build());
    item.ifPresent(granted -> items.put(lock, granted));
    return item.map(granted -> Grant.PLAIN);
  }

  @Override
  public boolean check(String lock) {
    return plain || !items.get(lock).isExpired();
  }

  @Override
  public boolean release(String lock) {
    LockItem item = items.get(lock);
    boolean wasHeld = client.releaseLock(item);
    items.remove(lock, item);
    return wasHeld;
  }
}
