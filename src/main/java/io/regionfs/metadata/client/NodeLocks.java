package io.regionfs.metadata.client;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.Lock;
import io.regionfs.metadata.LockProtocol;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.JoinReply;
import io.regionfs.proto.LockAnswer;
import io.regionfs.proto.LockClaim;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.LockOutcome;
import io.regionfs.proto.LockReport;
import io.regionfs.proto.LockReports;
import io.regionfs.proto.Resumed;
import io.regionfs.proto.Resumption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The locks that this node's programs hold and ask for. The leader has only a copy: each report
 * lists all that the node has in a file, under a growing number. So reports may be lost, repeated
 * and overtaken, and a claim after a fail-over is just another report. Safe for use by many
 * threads; no method calls or waits.
 *
 * <ul>
 *   <li>A request is reported until its thread has taken the outcome, or has given up.
 *   <li>Only the leader of the latest known term grants. A new term voids grants not yet taken.
 *   <li>A node that is <i>alone</i> with a file grants its locks. That ends with its next report.
 * </ul>
 */
final class NodeLocks {
  /** Beyond so many files, the node forgets that it is alone with those that have no lock. */
  private static final int MOST_FILES = 10_000;

  /** With those of one more file, so many ranges and requests fit into a call. */
  private static final int MOST_CLAIMED = 8_000;

  /** A request for a lock. Guarded by the monitor. */
  static final class Pending {
    final InodeId file;
    final long number;
    private Lock lock;
    private boolean waits;

    /** Of an earlier process: no thread takes the outcome before the kernel sends it again. */
    private boolean inherited;

    /** When the program asked; empty if it asked an earlier process. */
    private OptionalLong since = OptionalLong.empty();

    private LockOutcome outcome = LockOutcome.getDefaultInstance();
    private CompletableFuture<Void> decided = new CompletableFuture<>();

    private Pending(InodeId file, long number, Lock lock, boolean waits) {
      this.file = file;
      this.number = number;
      this.lock = lock;
      this.waits = waits;
    }

    private void reset(long place) {
      outcome = LockOutcome.newBuilder().setPlace(place).build();
      decided.complete(null);
      decided = new CompletableFuture<>();
    }
  }

  /** What has to follow a change. */
  enum Next {
    NOTHING,
    /** Others may wait for bytes that have become free. */
    REPORT,
    /** The lock is not taken. */
    ASK
  }

  private static final class File {
    final Map<Long, Pending> requests = new LinkedHashMap<>();
    LockTable held = new LockTable();
    boolean alone;
    long lastReport;
    long reportedAt;
    long usedAt;

    int size() {
      return held.size() + requests.size();
    }
  }

  private final Environment environment;

  /** The least recently used comes first. */
  private final Map<InodeId, File> files = new LinkedHashMap<>(16, 0.75f, true);

  private int node;
  private long term;
  private long lastNumber;

  /** 0: the node is no member, or does not know yet which locks it takes over. */
  private long membership;

  NodeLocks(Environment environment) {
    this.environment = environment;
  }

  private File file(InodeId id) {
    File file = files.get(id);
    if (file == null) {
      // More than one, so that the map shrinks again.
      for (int i = 0; i < 2 && files.size() >= MOST_FILES; i++) {
        files.computeIfPresent(
            files.keySet().iterator().next(), (key, old) -> old.size() == 0 ? null : old);
      }
      file = new File();
      file.lastReport = ++lastNumber; // it may have been forgotten since any earlier number
      files.put(id, file);
    }
    return file;
  }

  // ---- programs

  synchronized boolean isAlone(InodeId id) {
    File file = files.get(id);
    return file != null && file.alone && file.requests.isEmpty();
  }

  synchronized @Nullable Lock conflicting(InodeId id, Lock lock) {
    File file = files.get(id);
    return file == null ? null : file.held.conflicting(lock);
  }

  /**
   * Takes or refuses a lock, if that needs no leader.
   *
   * @param leased whether the node cannot have lost its mark
   */
  synchronized Next lock(InodeId id, Lock lock, boolean wait, boolean leased) {
    File file = file(id);
    file.usedAt = environment.nanos();
    if (file.size() >= LockProtocol.MOST_PER_FILE) {
      throw tooMany(id);
    }
    if (file.held.conflicting(lock) != null) {
      if (!wait && leased) {
        throw new FsException(Errno.EAGAIN, "another's lock stands against it");
      }
      return Next.ASK;
    }
    return (leased && isAlone(id)) || file.held.includes(lock) ? hold(file, lock) : Next.ASK;
  }

  private Next hold(File file, Lock lock) {
    boolean weakens = file.held.hold(lock, OptionalLong.of(environment.nanos()));
    return weakens && !file.alone ? Next.REPORT : Next.NOTHING;
  }

  private static FsException tooMany(InodeId id) {
    return new FsException(Errno.ENOLCK, "inode " + id + " has too many locks");
  }

  synchronized Next unlock(InodeId id, Lock range) {
    File file = file(id);
    if (file.size() >= 2 * LockProtocol.MOST_PER_FILE && file.held.isSplitBy(range)) {
      throw tooMany(id); // they would not fit into a report
    }
    return file.held.release(range) && !file.alone ? Next.REPORT : Next.NOTHING;
  }

  /** {@link #take} or {@link #withdraw} must follow. */
  synchronized Pending ask(InodeId id, Lock lock, boolean wait) {
    for (Pending known : file(id).requests.values()) {
      if (wait && known.inherited && known.lock.asksTheSame(lock)) {
        known.inherited = false;
        known.lock = lock;
        return known;
      }
    }
    Pending request = add(id, lock, wait);
    request.since = OptionalLong.of(environment.nanos());
    return request;
  }

  private Pending add(InodeId id, Lock lock, boolean wait) {
    Pending request = new Pending(id, ++lastNumber, lock, wait);
    file(id).requests.put(request.number, request);
    return request;
  }

  synchronized LockOutcome outcome(Pending request) {
    return request.outcome;
  }

  /** Completes when the request has an outcome, or has to be sent to another leader. */
  synchronized CompletableFuture<Void> decided(Pending request) {
    return request.decided;
  }

  /** Takes the lock if it is granted. Throws if it is refused. */
  synchronized Next take(Pending request) {
    File file = file(request.file);
    LockOutcome outcome = request.outcome;
    if (!outcome.getDecided()) {
      return Next.ASK;
    }
    file.requests.remove(request.number);
    if (outcome.getErrno() != 0) {
      throw new FsException(Errno.of(outcome.getErrno()), outcome.getDetail());
    }
    return hold(file, request.lock);
  }

  /** Turns a request that may wait into one that may not. False if it is known to be queued. */
  synchronized boolean stopWaiting(Pending request) {
    boolean mayBeFree =
        request.waits && (request.outcome.getPlace() == 0 || request.outcome.getDecided());
    request.waits &= !mayBeFree;
    return mayBeFree;
  }

  /** Returns whether the leader may have the request in its queue. */
  synchronized boolean withdraw(Pending request) {
    return file(request.file).requests.remove(request.number) != null;
  }

  /** Returns the files that had requests of an earlier process. */
  synchronized List<InodeId> withdrawInherited() {
    List<InodeId> changed = new ArrayList<>();
    files.forEach((id, file) -> {
      if (file.requests.values().removeIf(request -> request.inherited)) {
        changed.add(id);
      }
    });
    return changed;
  }

  /** Being alone with a file is no lock, and a request that cannot wait is no wait. */
  synchronized List<OwnLock> all() {
    long now = environment.nanos();
    List<OwnLock> all = new ArrayList<>();
    files.forEach((id, file) -> {
      for (Lock lock : file.held.all()) {
        all.add(new OwnLock(id, lock, false, age(file.held.since(lock), now)));
      }
      for (Pending request : file.requests.values()) {
        if (request.waits && !request.outcome.getDecided()) {
          all.add(new OwnLock(id, request.lock, true, age(request.since, now)));
        }
      }
    });
    return all;
  }

  private static @Nullable Duration age(OptionalLong since, long now) {
    return since.isPresent() ? Duration.ofNanos(now - since.getAsLong()) : null;
  }

  // ---- delegated files

  /** Null if the leader has requests to decide. */
  synchronized @Nullable LockMark newMark(InodeId id) {
    return file(id).requests.isEmpty() && membership != 0
        ? LockMark.newBuilder().setInode(id.value()).setNode(node).setNumber(++lastNumber).build()
        : null;
  }

  /** The journal has the mark, so the leader will ask for a later report than that. */
  synchronized void onJournaled(LockMark mark) {
    File file = file(new InodeId(mark.getInode()));
    file.alone |= file.lastReport < mark.getNumber();
  }

  // ---- the leader

  synchronized LockReports.Builder report(InodeId id) {
    file(id).reportedAt = environment.nanos();
    return reports().addFiles(report(id, file(id)));
  }

  /** Claims do not count: they get no answer. */
  synchronized boolean isReportedWithin(InodeId id, Duration time) {
    return environment.nanos() - file(id).reportedAt < time.toNanos();
  }

  private LockReports.Builder reports() {
    return LockReports.newBuilder().setTerm(term).setMembership(membership);
  }

  private LockReport report(InodeId id, File file) {
    file.alone = false;
    file.lastReport = ++lastNumber;
    LockReport.Builder report = LockReport.newBuilder().setInode(id.value()).setNumber(lastNumber);
    file.held.all().forEach(lock -> report.addHeld(LockProtocol.message(id, node, lock)));
    for (Pending request : file.requests.values()) {
      if (request.outcome.getErrno() == 0) {
        report.addRequests(
            LockProtocol.message(id, node, request.lock)
                .setRequest(request.number)
                .setAtOnce(!request.waits)
                .setPlace(request.outcome.getPlace()));
      }
    }
    return report.build();
  }

  /** Reports as many of the files as fit. */
  synchronized LockReports claim(long leaderTerm, LockClaim claim) {
    onLeader(leaderTerm, claim.getAbove());
    LockReports.Builder reports = reports();
    int size = 0;
    for (int i = 0; i < claim.getInodesCount() && size < MOST_CLAIMED; i++) {
      InodeId id = new InodeId(claim.getInodes(i));
      File file = Objects.requireNonNullElseGet(files.get(id), File::new);
      boolean used =
          file.alone && environment.nanos() - file.usedAt < LockProtocol.UNUSED.toNanos();
      if (!used || !claim.getIfUnused()) {
        reports.addFiles(report(id, file));
        size += file.size();
      }
    }
    return reports.build();
  }

  synchronized void onAnswer(LockAnswer answer) {
    onLeader(answer.getTerm(), answer.getNumber());
    File file = files.get(new InodeId(answer.getInode()));
    if (file == null || answer.getTerm() != term || answer.getMembership() != membership) {
      return;
    }
    file.alone |= answer.getAlone() && answer.getNumber() == file.lastReport;
    for (LockOutcome outcome : answer.getOutcomesList()) {
      Pending request = file.requests.get(outcome.getRequest());
      if (request != null && !request.outcome.getDecided()) {
        request.outcome = outcome;
        if (outcome.getDecided()) {
          request.decided.complete(null);
        }
      }
    }
  }

  private void onLeader(long leaderTerm, long number) {
    lastNumber = Math.max(lastNumber, number);
    if (leaderTerm > term) {
      term = leaderTerm;
      for (File file : files.values()) {
        file.alone &= file.requests.isEmpty();
        file.requests.values().stream()
            .filter(request -> request.outcome.getErrno() == 0)
            .forEach(request -> request.reset(request.outcome.getPlace()));
      }
    }
  }

  // ---- the membership

  /** All locks and places are lost. The requests are sent again. */
  synchronized void onLeaseLost() {
    membership = 0;
    for (File file : files.values()) {
      file.held = new LockTable();
      file.alone = false;
      file.lastReport = ++lastNumber;
      file.requests.values().forEach(request -> request.reset(0));
    }
  }

  synchronized void onJoined(AddNode sent, JoinReply reply) {
    node = reply.getNode();
    onLeader(reply.getTerm(), 0);
    if (reply.hasResumed()) {
      inherit(sent.getResumption(), reply.getResumed());
    } else {
      onLeaseLost();
      term = reply.getTerm();
    }
    if (!reply.hasResumed() || sent.getResumption().getLast() == Long.MAX_VALUE) {
      membership = LockProtocol.membership(sent);
    }
  }

  private void inherit(Resumption kept, Resumed resumed) {
    Set<Integer> lost = Set.copyOf(resumed.getLostLocksList());
    for (int i = 0; i < kept.getLocksCount(); i++) {
      FileLock lock = kept.getLocks(i);
      if (!lost.contains(i)) {
        file(new InodeId(lock.getInode()))
            .held
            .hold(LockProtocol.lock(lock, node), OptionalLong.empty());
      }
    }
    for (FileLock wait : resumed.getWaitsList()) {
      if (wait.getNode() == node) {
        Pending request = add(new InodeId(wait.getInode()), LockProtocol.lock(wait, node), true);
        request.inherited = true;
        request.reset(wait.getPlace());
      }
    }
  }

  void checkInvariants() {
    files.forEach((id, file) -> {
      assert !file.alone || membership != 0 : "no member grants the locks of inode " + id;
      for (Lock lock : file.held.all()) {
        assert file.held.conflicting(lock) == null : lock + " of inode " + id + " conflicts";
      }
    });
  }
}
