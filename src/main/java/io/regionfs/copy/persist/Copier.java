package io.regionfs.copy.persist;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.FileChangedException;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.Reservation;
import io.regionfs.copy.archive.snapshot.Digest;
import io.regionfs.copy.archive.snapshot.HeldFile;
import io.regionfs.copy.archive.snapshot.HoldPolicy;
import io.regionfs.copy.archive.snapshot.MemoryGuard;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Takes the orders for this host from a {@link Mailbox}. It holds no descriptor of the mount while
 * it has none. For one thread.
 */
public final class Copier implements AutoCloseable {
  private static final Duration BEAT = Duration.ofSeconds(1);

  /** An answer that lies for so long has lost its reader. */
  private static final Duration UNREAD = Duration.ofDays(1);

  private final Path directory;
  private final PersistTarget target;
  private final String host;
  private final Workers workers = new Workers();
  private final Map<String, Task> orders = new HashMap<>();
  private final Mailbox.Watch watch = new Mailbox.Watch();
  private Mailbox mailbox;
  private long lastBeat = System.nanoTime();

  /** The caller closes the target. */
  public Copier(Path directory, PersistTarget target) throws IOException {
    this(
        directory,
        target,
        MountAttributes.here(Mailbox.hostsAt(Mailbox.make(directory, target).path())));
  }

  Copier(Path directory, PersistTarget target, String host) throws IOException {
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
    if (orders.isEmpty() && !watch.needsListing(mailbox.modified(), System.nanoTime())) {
      return;
    }
    if (!mailbox.has(Mailbox.presenceOf(host))) {
      mailbox = Mailbox.make(directory, target);
      mailbox.claim(Mailbox.presenceOf(host));
    }
    List<String> names = Lists.only(mailbox.names(), name -> name.startsWith(Mailbox.word(host)));
    for (String name : names) {
      String order = name.replaceFirst("\\.[^.]*$", "");
      if (name.endsWith(Mailbox.CALL)) {
        mailbox.remove(name);
      } else if (name.endsWith(Mailbox.ORDER)
          && !orders.containsKey(order)
          && !names.contains(order + Mailbox.BEAT)
          && mailbox.claim(order + Mailbox.BEAT)) {
        orders.put(order, new Task(mailbox, order));
      }
    }
    if (System.nanoTime() - lastBeat > BEAT.toNanos()) {
      lastBeat = System.nanoTime();
      for (Map.Entry<String, Task> order : Map.copyOf(orders).entrySet()) {
        follow(order.getKey(), order.getValue());
      }
    }
  }

  private void follow(String order, Task task) throws IOException {
    boolean isWanted = mailbox.has(order + Mailbox.ORDER);
    if (!task.thread.isAlive()) {
      if (!isWanted || lastBeat - task.start > UNREAD.toNanos()) {
        mailbox.withdraw(order);
        orders.remove(order);
      }
    } else if (isWanted) {
      mailbox.put(order + Mailbox.BEAT, new Mailbox.Beat(lastBeat, task.progress.bytes()));
    } else {
      task.cancelled = true;
    }
  }

  /** Removes what killed copiers have left. Others make the mailbox again. */
  public static void removeMailbox(Path directory, PersistTarget target) throws IOException {
    Mailbox.find(directory, target).ifPresent(Mailbox::removeAll);
  }

  /** The last copier removes the mailbox. */
  @Override
  public void close() {
    mailbox.remove(Mailbox.presenceOf(host));
    orders.forEach((order, task) -> {
      task.cancelled = true;
      mailbox.withdraw(order);
    });
    mailbox.remove("");
    workers.close();
  }

  /** The work on one order, on a thread of its own. */
  private final class Task {
    final long start = System.nanoTime();
    final Progress progress = new Progress();
    final Map<String, Digest> done = new ConcurrentHashMap<>();
    final Thread thread;
    volatile boolean cancelled;

    Task(Mailbox from, String order) {
      thread = DaemonThreads.start(() -> answer(from, order), "regionfs-order");
    }

    private void answer(Mailbox from, String name) {
      try {
        Optional<Mailbox.Order> order = from.get(name + Mailbox.ORDER, Mailbox.Order.class);
        if (order.isPresent()) {
          from.put(name + Mailbox.ANSWER, run(order.get()));
        }
      } catch (IOException e) {
        from.withdraw(name); // the sender reports that, and does the work
      }
    }

    private Mailbox.Answer run(Mailbox.Order order) {
      try (Lineage opened = new Lineage(directory)) {
        List<Manifest.Entry> files = order.files().stream().map(ManifestFormat::entry).toList();
        files.forEach(entry -> ArchivePaths.requireBelow(entry.name()));
        if (order.plan().isEmpty()) {
          load(opened.directory(), files, order.inodes());
        } else {
          send(opened.directory(), files, order.plan());
        }
        return new Mailbox.Answer(done, "");
      } catch (IOException | RuntimeException e) {
        // Sent files are not durable yet.
        return new Mailbox.Answer(
            order.plan().isEmpty() ? done : Map.of(), String.valueOf(e.getMessage()));
      }
    }

    private void load(int root, List<Manifest.Entry> files, Map<String, Long> inodes)
        throws IOException {
      StoredBytes stored = new StoredBytes(target, () -> cancelled);
      workers.forEach(
          files,
          entry -> {
            Reservation empty =
                new Reservation(entry.file(), inodes.getOrDefault(entry.name(), 0L));
            empty.fill(root, stored.contentsOf(entry), progress);
            done.put(entry.name(), entry.digest());
          });
    }

    @SuppressWarnings("try") // the guard works by itself
    private void send(int root, List<Manifest.Entry> files, String plan) throws IOException {
      String unshared = target + " lacks the plan of the pass: give all hosts the same target";
      if (target.read(plan).isEmpty()) {
        throw new IOException(unshared);
      }
      Map<String, HeldFile> held = new ConcurrentHashMap<>();
      try {
        HoldPolicy policy = new HoldPolicy();
        workers.forEach(
            files,
            entry ->
                policy
                    .openVersion(root, entry.name(), entry.version())
                    .ifPresent(file -> held.put(entry.key(), file)));
        try (MemoryGuard guard = new MemoryGuard(root, held.values())) {
          workers.forEach(held.entrySet(), file -> send(file.getValue(), file.getKey()));
        }
        target.flush();
      } finally {
        held.values().forEach(HeldFile::close);
        if (target.read(plan).isEmpty()) {
          takeBack(held.keySet());
        }
      }
    }

    /** The pass was pruned before our last files arrived, and no plan names them any more. */
    private void takeBack(Set<String> keys) throws IOException {
      done.clear();
      for (String key : keys) {
        target.delete(key);
      }
    }

    private void send(HeldFile file, String key) throws IOException {
      try (file) {
        HeldFile.Reader reader = file.reader();
        target.write(
            key,
            file.size(),
            (into, offset) -> {
              if (cancelled) {
                throw new InterruptedIOException("the order was withdrawn");
              }
              progress.bytes(into.remaining());
              reader.fill(into, offset);
            });
        reader.finish();
        done.put(file.name(), file.digest().orElseThrow());
      } catch (FileChangedException e) {
        return; // the pass finds that too, and the other files need not be sent again
      }
    }
  }
}
