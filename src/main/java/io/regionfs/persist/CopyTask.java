package io.regionfs.persist;

import io.regionfs.archive.Digest;
import io.regionfs.archive.FileChangedException;
import io.regionfs.archive.FileNames;
import io.regionfs.archive.HeldFile;
import io.regionfs.archive.HoldPolicy;
import io.regionfs.archive.MemoryGuard;
import io.regionfs.archive.Progress;
import io.regionfs.archive.Reservation;
import io.regionfs.archive.Workers;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/** A copier's work on one order. Thread-safe. */
final class CopyTask {
  private final Path directory;
  private final Target target;
  private final Workers workers;
  private final Progress progress = new Progress();
  private final Map<String, Digest> done = new ConcurrentHashMap<>();
  private volatile boolean cancelled;

  CopyTask(Path directory, Target target, Workers workers) {
    this.directory = directory;
    this.target = target;
    this.workers = workers;
  }

  long bytes() {
    return progress.bytes();
  }

  void cancel() {
    cancelled = true;
  }

  void answer(Mailbox mailbox, String name) {
    try {
      Optional<Mailbox.Order> order = mailbox.get(name + Mailbox.ORDER, Mailbox.Order.class);
      if (order.isPresent()) {
        mailbox.put(name + Mailbox.ANSWER, run(order.get()));
      }
    } catch (IOException e) {
      mailbox.withdraw(name); // the sender reports that, and does the work
    }
  }

  private Mailbox.Answer run(Mailbox.Order order) {
    try (Lineage opened = new Lineage(directory)) {
      List<Manifest.Entry> files = order.files().stream().map(ManifestFormat::entry).toList();
      files.forEach(entry -> FileNames.requireBelow(entry.name()));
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
          Reservation empty = new Reservation(entry.file(), inodes.getOrDefault(entry.name(), 0L));
          try (GenerationReader reader = GenerationReader.at(stored, entry)) {
            empty.fill(root, reader, progress);
          }
          done.put(entry.name(), entry.digest());
        });
  }

  @SuppressWarnings("try") // the guard works by itself
  private void send(int root, List<Manifest.Entry> files, String plan) throws IOException {
    String unshared = target + " lacks the plan of the pass: give all hosts the same target";
    byte[] planned = read(plan).orElseThrow(() -> new IOException(unshared));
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
      if (read(plan).isEmpty()) {
        target.create(plan, planned); // the pass was pruned before our last files arrived
      }
    }
  }

  private Optional<byte[]> read(String plan) throws IOException {
    try {
      return Optional.of(target.read(plan));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  private void send(HeldFile file, String key) throws IOException {
    try (file) {
      HeldFile.Reader reader = file.reader();
      target.write(
          key,
          file.size(),
          into -> {
            if (cancelled) {
              throw new InterruptedIOException("the order was withdrawn");
            }
            progress.bytes(into.remaining());
            reader.fill(into);
          });
      reader.finish();
      done.put(file.name(), file.digest().orElseThrow());
    } catch (FileChangedException e) {
      return; // the pass finds that too, and the other files need not be sent again
    }
  }
}
