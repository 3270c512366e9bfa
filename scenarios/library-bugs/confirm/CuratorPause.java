import java.util.concurrent.CountDownLatch;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.retry.RetryOneTime;

/**
 * Curator 5.9.0: after a pause that outlasts its session, a holder runs for 100 ms before it is told.
 *
 * <p>Usage: java -cp JARS CuratorPause.java PORT, with a disposable ZooKeeper on 127.0.0.1:PORT.
 */
final class CuratorPause {
  public static void main(String[] args) throws Exception {
    CuratorFramework client =
        CuratorFrameworkFactory.newClient("127.0.0.1:" + args[0], 4000, 4000, new RetryOneTime(1));
    CountDownLatch told = new CountDownLatch(1);
    client.getConnectionStateListenable().addListener((source, state) -> {
      if (!state.isConnected()) {
        told.countDown();
      }
    });
    client.start();
    new InterProcessMutex(client, "/job").acquire();

    new ProcessBuilder("sh", "-c", "sleep 1; kill -STOP $PPID; sleep 10; kill -CONT $PPID").start().waitFor();
    long resumed = System.nanoTime();
    told.await();
    long millis = (System.nanoTime() - resumed) / 1_000_000;
    System.out.println(millis > 80 ? "BUG: the holder was told after " + millis + " ms" : "ok");
    client.close();
  }
}
