package locklab.adapter;

import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/** The thread that makes one holder's calls, one at a time. */
final class Holder extends Thread {
  /** The time in which {@link #within} lets a free lock be granted, even without a wait. */
  private static final long MIN_WAIT_MS = 100;

  /** Ends a call whose request has already been answered. */
  private static final class Abandoned extends Error {
    private static final long serialVersionUID = 1;
  }

  private final Adapter adapter;
  private final Runnable retire;
  private final Object guard = new Object();
  private Request pending;
  private boolean isCancelled;
  private boolean isFinished;

  private Holder(int number, Adapter adapter, Runnable retire) {
    super("holder-" + number);
    this.adapter = adapter;
    this.retire = retire;
  }

  /** Starts a holder. It calls {@code retire} when another thread must take its place. */
  static Holder started(int number, Adapter adapter, Runnable retire) {
    Holder holder = new Holder(number, adapter, retire);
    holder.start();
    return holder;
  }

  void submit(Request request) {
    synchronized (guard) {
      pending = request;
      guard.notifyAll();
    }
  }

  void cancel(long id) {
    synchronized (guard) {
      if (pending != null && pending.id() == id) {
        isCancelled = true;
        interrupt();
      }
    }
  }

  /** Ends the thread after its pending call. */
  void finish() {
    synchronized (guard) {
      isFinished = true;
      guard.notifyAll();
    }
  }

  @Override
  public void run() {
    try {
      for (Optional<Request> next = next(); next.isPresent(); next = next()) {
        Locklab.send(complete(next.get().applyTo(adapter)));
      }
    } catch (Abandoned answered) {
      // Another thread makes this holder's calls by now.
    } catch (RuntimeException | Error error) {
      // As on the main thread, this ends the process instead of leaving a call unanswered.
      Locklab.report(error, adapter);
      System.exit(1);
    }
  }

  private Optional<Request> next() {
    synchronized (guard) {
      while (pending == null && !isFinished) {
        try {
          guard.wait();
        } catch (InterruptedException early) {
          // A cancellation that precedes the start of its call is repeated below.
        }
      }
      if (isCancelled) {
        interrupt();
      }
      return Optional.ofNullable(pending);
    }
  }

  private Map<String, Object> complete(Map<String, Object> response) {
    synchronized (guard) {
      boolean wasCancelled = isCancelled && response.containsKey("why");
      pending = null;
      isCancelled = false;
      Thread.interrupted();
      return wasCancelled ? Map.of("id", response.get("id"), "result", "cancelled") : response;
    }
  }

  <T> T within(Duration wait, Callable<T> acquire, AutoCloseable undo) throws Exception {
    AtomicBoolean isAnswered = new AtomicBoolean();
    long id = pending.id();
    long delay = Math.max(wait.toMillis(), MIN_WAIT_MS);
    CompletableFuture.delayedExecutor(delay, TimeUnit.MILLISECONDS, Runnable::run)
        .execute(
            () -> {
              if (!isAnswered.getAndSet(true)) {
                retire.run();
                String why = "still waiting at the deadline";
                Locklab.send(Map.of("id", id, "result", "refused", "definite", false, "why", why));
              }
            });
    T result;
    try {
      result = acquire.call();
    } catch (Exception error) {
      if (isAnswered.getAndSet(true)) {
        throw new Abandoned();
      }
      throw error;
    }
    if (!isAnswered.getAndSet(true)) {
      return result;
    }
    try {
      if (!Boolean.FALSE.equals(result)) {
        undo.close();
      }
    } catch (Exception error) {
      System.err.println("cannot release a late grant: " + error);
    }
    throw new Abandoned();
  }
}
