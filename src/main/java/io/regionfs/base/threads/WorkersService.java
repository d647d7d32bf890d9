package io.regionfs.base.threads;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.AbstractExecutorService;
import java.util.concurrent.TimeUnit;

/** Lets {@link Workers} serve code that needs an executor service. */
final class WorkersService extends AbstractExecutorService {
  private final Workers workers;

  WorkersService(String name, int most) {
    workers = new Workers(SystemEnvironment.ofProcess(), name, most);
  }

  @Override
  public void execute(Runnable task) {
    workers.execute(task);
  }

  @Override
  public void shutdown() {
    workers.refuseFurtherTasks();
  }

  @Override
  public List<Runnable> shutdownNow() {
    return workers.abort();
  }

  @Override
  public boolean isShutdown() {
    return workers.isClosed();
  }

  @Override
  public boolean isTerminated() {
    return workers.ended().isDone();
  }

  @Override
  public boolean awaitTermination(long time, TimeUnit unit) throws InterruptedException {
    return SystemEnvironment.ofProcess()
        .await(workers.ended(), Duration.ofNanos(unit.toNanos(time)));
  }
}
