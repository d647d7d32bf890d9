package io.regionfs.copy.persist;

import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.snapshot.Digest;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/**
 * The orders of one pass or load to the copiers of other hosts. The caller does whatever they have
 * not done, under new keys or in new files, so a copier that was given up can do no harm. For one
 * thread.
 */
final class Copiers implements AutoCloseable {
  private static final Duration POLL = Duration.ofMillis(25);
  private static final Duration BEAT_POLL = Duration.ofSeconds(1);
  private static final Duration LONGEST_SILENCE = Duration.ofSeconds(8);
  private static final String SILENT = "it does not answer";

  /** A cache lease of a host that has just died delays an answer by up to 2.5 s. */
  private static final Duration ROLL_CALL = Duration.ofSeconds(3);

  /** A disk may take long for the fsync of a shard. */
  private static final Duration LONGEST_STALL = Duration.ofMinutes(5);

  private final Optional<Mailbox> mailbox;
  private final String here;
  private final Progress progress;
  private final List<Pending> pending = new ArrayList<>();

  private Copiers(Optional<Mailbox> mailbox, String here, Progress progress) {
    this.mailbox = mailbox;
    this.here = here;
    this.progress = progress;
  }

  static Copiers none() {
    return new Copiers(Optional.empty(), "", new Progress());
  }

  /**
   * @param progress gets warnings, and the bytes of each order until that has ended
   */
  static Copiers of(Path directory, PersistTarget target, Progress progress) {
    try {
      Optional<Mailbox> mailbox = Mailbox.find(directory, target);
      List<MountAttributes.Host> hosts = Mailbox.hostsAt(directory);
      Copiers copiers = new Copiers(mailbox, MountAttributes.here(hosts), progress);
      for (String call : mailbox.isPresent() ? unansweredCalls(mailbox.get()) : Set.<String>of()) {
        copiers.warn(receiverOf(call, hosts), SILENT);
      }
      return copiers;
    } catch (IOException e) {
      progress.warning("", "other hosts cannot assist: " + e.getMessage());
      return none();
    }
  }

  private static String receiverOf(String call, List<MountAttributes.Host> hosts) {
    return hosts.stream()
        .map(MountAttributes.Host::name)
        .filter(host -> call.startsWith(Mailbox.word(host)))
        .findAny()
        .orElse("another host");
  }

  /** Removes what killed copiers have left, before transfers could delay the answers. */
  private static Set<String> unansweredCalls(Mailbox box) throws IOException {
    List<String> calls =
        box.names().stream()
            .filter(name -> name.endsWith(Mailbox.PRESENCE))
            .map(name -> name.replace(Mailbox.PRESENCE, Mailbox.CALL))
            .toList();
    for (String call : calls) {
      box.claim(call);
    }
    Set<String> open = new HashSet<>(calls);
    long deadline = System.nanoTime() + ROLL_CALL.toNanos();
    while (!open.isEmpty() && System.nanoTime() - deadline < 0) {
      LockSupport.parkNanos(POLL.toNanos());
      if (open.retainAll(box.names())) {
        deadline = System.nanoTime() + ROLL_CALL.toNanos(); // many hosts answer one after another
      }
    }
    for (String call : open) {
      box.remove(call.replace(Mailbox.CALL, Mailbox.PRESENCE));
      box.remove(call);
    }
    if (open.size() == calls.size()) {
      box.removeAll();
    }
    return open;
  }

  /** Returns false if no copier of another host gets the order. */
  boolean order(String host, Supplier<Mailbox.Order> order) {
    if (mailbox.isEmpty() || host.equals(here) || !mailbox.get().has(Mailbox.presenceOf(host))) {
      return false;
    }
    Pending one = new Pending(mailbox.get(), host);
    try {
      mailbox.get().put(one.name + Mailbox.ORDER, order.get());
      pending.add(one);
      return true;
    } catch (IOException e) {
      warn(host, String.valueOf(e.getMessage()));
      return false;
    }
  }

  /** Waits for all orders. Returns the files that are done, by name. */
  Map<String, Digest> await() throws InterruptedIOException {
    Map<String, Digest> done = new HashMap<>();
    while (true) {
      for (Pending one : List.copyOf(pending)) {
        Mailbox.Answer answer = one.poll().orElse(null);
        if (answer != null) {
          done.putAll(answer.done());
          warn(one.host, answer.problem());
          pending.remove(one);
          one.end();
        }
      }
      if (pending.isEmpty()) {
        return done;
      }
      LockSupport.parkNanos(POLL.toNanos());
      if (Thread.currentThread().isInterrupted()) {
        throw new InterruptedIOException("interrupted");
      }
    }
  }

  private void warn(String host, String problem) {
    if (!problem.isEmpty()) {
      progress.warning(
          host,
          "its files are copied through this host, as its copier ('persist --assist') has failed: "
              + problem);
    }
  }

  private final class Pending {
    final Mailbox box;
    final String host;
    final String name;
    Mailbox.Beat beat = new Mailbox.Beat(0, 0);
    long looked = System.nanoTime();
    long heard = looked;
    long moved = looked;

    Pending(Mailbox box, String host) {
      this.box = box;
      this.host = host;
      this.name = Mailbox.word(host) + "." + TargetKeys.random();
    }

    Optional<Mailbox.Answer> poll() {
      try {
        Optional<Mailbox.Answer> answer = box.get(name + Mailbox.ANSWER, Mailbox.Answer.class);
        if (answer.isEmpty() && System.nanoTime() - looked > BEAT_POLL.toNanos()) {
          requireAlive();
        }
        return answer;
      } catch (IOException e) {
        box.remove(Mailbox.presenceOf(host)); // a copier that lives makes it again
        return Optional.of(new Mailbox.Answer(Map.of(), String.valueOf(e.getMessage())));
      }
    }

    private void requireAlive() throws IOException {
      looked = System.nanoTime();
      Mailbox.Beat now = box.get(name + Mailbox.BEAT, Mailbox.Beat.class).orElse(beat);
      heard = now.equals(beat) ? heard : looked;
      moved = now.bytes() == beat.bytes() ? moved : looked;
      progress.bytes(now.bytes() - beat.bytes());
      beat = now;
      if (!box.has(name + Mailbox.ORDER) || looked - heard > LONGEST_SILENCE.toNanos()) {
        throw new IOException(SILENT);
      }
      if (looked - moved > LONGEST_STALL.toNanos()) {
        throw new IOException("it makes no progress");
      }
    }

    void end() {
      progress.bytes(-beat.bytes());
      box.withdraw(name);
    }
  }

  @Override
  public void close() {
    pending.forEach(Pending::end);
  }
}
