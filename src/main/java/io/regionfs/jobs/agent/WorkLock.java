package io.regionfs.jobs.agent;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The lock of a {@link WorkDirectory}. It is released with the process. Thread-safe. */
public final class WorkLock implements AutoCloseable {
  /** How long a command waits for one other command. */
  public static final Duration PATIENCE = Duration.ofMinutes(5);

  private static final long POLL_MILLIS = 50;

  private final WorkDirectory work;
  private volatile @Nullable FileChannel held;

  public WorkLock(WorkDirectory work) {
    this.work = work;
  }

  public boolean tryLock(Duration patience) throws IOException, InterruptedException {
    long end = System.nanoTime() + patience.toNanos();
    while (!tryLock()) {
      if (System.nanoTime() - end > 0) {
        return false;
      }
      TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
    }
    return true;
  }

  synchronized boolean tryLock() throws IOException {
    if (held != null) {
      return true;
    }
    work.make();
    FileChannel channel =
        FileChannel.open(work.lock(), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    // The last holder may have deleted the file.
    if (channel.tryLock() == null || !Files.exists(work.lock())) {
      channel.close();
      return false;
    }
    held = channel;
    sign(channel);
    return true;
  }

  private static void sign(FileChannel channel) {
    try {
      channel.truncate(0).write(StandardCharsets.UTF_8.encode("" + ProcessHandle.current().pid()));
    } catch (IOException e) {
      return; // the number is only for a message, and 'down' has to work on a full disk
    }
  }

  /** For the user, after {@link #tryLock} has failed. It differs for each holder. */
  public String refusal() throws IOException {
    String text =
        "another 'regionfs up', 'down', 'drain' or 'run' is using this mount point: wait for it, or stop it"
            + (Slurm.ownJob().isEmpty()
                ? ""
                : ", or give each job its own, such as /tmp/scratch-$SLURM_JOB_ID");
    try {
      return text + " (here it is process " + Files.readString(work.lock()) + ")";
    } catch (NoSuchFileException e) {
      return text;
    }
  }

  /** The lock can be taken again afterwards. */
  @Override
  public synchronized void close() throws IOException {
    FileChannel channel = held;
    held = null;
    if (channel != null) {
      channel.close();
    }
  }
}
