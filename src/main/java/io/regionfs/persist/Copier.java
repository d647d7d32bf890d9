package io.regionfs.persist;

import io.regionfs.archive.MountAttributes;
import io.regionfs.archive.Workers;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Takes the orders for this host from a {@link Mailbox}. It holds no descriptor of the mount while
 * it has none. For one thread.
 */
public final class Copier implements AutoCloseable {
  private static final Duration BEAT = Duration.ofSeconds(1);

  /** An answer that lies for so long has lost its reader. */
  private static final Duration UNREAD = Duration.ofDays(1);

  private final Path directory;
  private final Target target;
  private final String host;
  private final Workers workers = new Workers();
  private final Map<String, Running> orders = new HashMap<>();
  private Mailbox mailbox;
  private long lastBeat = System.nanoTime();

  private record Running(CopyTask task, Thread thread, long start) {}

  /** The caller closes the target. */
  public Copier(Path directory, Target target) throws IOException {
    this(
        directory,
        target,
        MountAttributes.here(Mailbox.hostsAt(Mailbox.make(directory, target).path())));
  }

  Copier(Path directory, Target target, String host) throws IOException {
    this.directory = directory;
    this.target = target;
    this.host = host;
    this.mailbox = Mailbox.make(directory, target);
  }

  /**
   * Begins new orders, ends withdrawn ones, and shows that the others go on. To be called several
   * times a second.
   */
  public void poll() throws IOException {
    if (!mailbox.has(Mailbox.presenceOf(host))) {
      mailbox = Mailbox.make(directory, target);
      boolean unused = mailbox.claim(Mailbox.presenceOf(host));
    }
    List<String> names = mailbox.namesOf(host);
    for (String name : names) {
      String order = name.replaceFirst("\\.[^.]*$", "");
      if (name.endsWith(Mailbox.CALL)) {
        mailbox.remove(name);
      } else if (name.endsWith(Mailbox.ORDER)
          && !orders.containsKey(order)
          && !names.contains(order + Mailbox.BEAT)
          && mailbox.claim(order + Mailbox.BEAT)) {
        CopyTask task = new CopyTask(directory, target, workers);
        Mailbox from = mailbox;
        Thread thread = DaemonThreads.start(() -> task.answer(from, order), "regionfs-order");
        orders.put(order, new Running(task, thread, System.nanoTime()));
      }
    }
    if (System.nanoTime() - lastBeat > BEAT.toNanos()) {
      lastBeat = System.nanoTime();
      for (Map.Entry<String, Running> order : Map.copyOf(orders).entrySet()) {
        follow(order.getKey(), order.getValue());
      }
    }
  }

  private void follow(String order, Running running) throws IOException {
    boolean isWanted = mailbox.has(order + Mailbox.ORDER);
    if (!running.thread.isAlive()) {
      if (!isWanted || lastBeat - running.start > UNREAD.toNanos()) {
        mailbox.withdraw(order);
        orders.remove(order);
      }
    } else if (isWanted) {
      mailbox.put(order + Mailbox.BEAT, new Mailbox.Beat(lastBeat, running.task.bytes()));
    } else {
      running.task.cancel();
    }
  }

  /** Removes what killed copiers have left. Others make the mailbox again. */
  public static void removeMailbox(Path directory, Target target) throws IOException {
    Mailbox.find(directory, target).ifPresent(Mailbox::removeAll);
  }

  /** The last copier removes the mailbox. */
  @Override
  public void close() {
    mailbox.remove(Mailbox.presenceOf(host));
    orders.forEach(
        (order, running) -> {
          running.task.cancel();
          mailbox.withdraw(order);
        });
    mailbox.remove("");
    workers.close();
  }
}
