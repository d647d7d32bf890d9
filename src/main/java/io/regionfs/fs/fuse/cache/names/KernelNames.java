package io.regionfs.fs.fuse.cache.names;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Name;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Records the names that the kernel may have cached, present and absent. A name is <i>suspect</i>
 * once its directory has been forgotten: it may have changed, and the kernel still has it. {@link
 * NameInvalidator} removes suspect names.
 *
 * <p>The table holds the names that were given within the last lease. Its size is limited. While it
 * is full, the kernel may not cache further names. Times are those of {@link System#nanoTime}.
 * Thread-safe.
 */
public final class KernelNames {
  /** An answer reaches the kernel within this time. */
  public static final long MARGIN = Duration.ofMillis(100).toNanos();

  /** No lease is longer than this. It limits the number of inodes that are recorded. */
  public static final long LONGEST = Duration.ofSeconds(30).toNanos();

  /** The inode of a name that does not exist. */
  public static final long ABSENT = 0;

  /** Fewer in a small heap: one for every 4 KiB. */
  static final int MOST = (int) Math.min(1 << 18, Runtime.getRuntime().maxMemory() >> 12);

  private static final int FIRST_SWEEP = 1_024;
  private static final long PAUSE = Duration.ofMillis(100).toNanos();

  /** One name. The monitor of the table guards the fields. */
  public static final class Entry {
    final Name name;
    private final long directory;
    private long inode;

    /** The kernel uses the name until then at most. */
    private long until;

    /** From then on, no answer can renew the name behind the lock of the directory. */
    private long settledAt;

    /** The number of answers with this name that have not been sent yet. */
    private int unsent;

    private boolean wrong;

    /** No walk finds the dentry, but a rename in progress may still hold it. */
    private boolean unhashed;

    /** From then on, the kernel has made the dentry for each answer that was sent. */
    private long receivedAt;

    /** The thread for which all answers on their way are; 0 if there is no such thread. */
    private int receiver;

    /** That thread has sent its next request. */
    private boolean confirmed;

    /** The kernel has given the dentry another name. */
    private boolean renamed;

    private Entry(long directory, Name name, long now) {
      this.directory = directory;
      this.name = name;
      this.until = now;
      this.settledAt = now;
      this.receivedAt = now;
    }

    private boolean hasExpired(long now) {
      return unsent == 0 && until - now <= 0;
    }

    private boolean isReceived(long now) {
      return confirmed || (unsent == 0 && receivedAt - now <= 0);
    }

    private Suspect at(long now) {
      return new Suspect(this, inode, isSettled(now), isReceived(now), wrong, unhashed);
    }

    /** The kernel drops the name when it gets the answer that is about to be sent. */
    private void endSoon(long now) {
      until = now + Math.min(until - now, MARGIN);
    }

    private boolean isSettled(long now) {
      return unsent == 0 && settledAt - now <= 0;
    }
  }

  /**
   * The state of a suspect name at one moment.
   *
   * @param settled no answer to a LOOKUP is on its way, so it is enough to expire the name
   * @param received no answer on its way can make a new dentry
   * @param wrong the name has changed
   * @param unhashed no walk finds the dentry any more
   */
  record Suspect(
      Entry entry,
      long inode,
      boolean settled,
      boolean received,
      boolean wrong,
      boolean unhashed) {}

  private static final class Directory {
    Map<Name, Entry> valid = new HashMap<>();
    final Map<Name, Entry> suspect = new HashMap<>();

    @Nullable Entry find(Name name) {
      Entry entry = valid.get(name);
      return entry != null ? entry : suspect.get(name);
    }
  }

  /** Changed under the monitor. Most inodes are not in it, which is found out without a lock. */
  private final Map<Long, Directory> directories = new ConcurrentHashMap<>();

  @GuardedBy("this")
  private final SuspectInodes byInode = new SuspectInodes();

  @GuardedBy("this")
  private int size;

  @GuardedBy("this")
  private int sweepAt = FIRST_SWEEP;

  @GuardedBy("this")
  private long sweptAt;

  /**
   * Records an answer before it is sent. {@link #sent} must follow.
   *
   * @param thread which gets the answer; 0 if it is not known
   * @param nanos for how long the answer lets the kernel cache the name
   * @return null if the kernel may not cache the name
   */
  public synchronized @Nullable Entry add(
      long directory, Name name, long inode, int thread, long now, long nanos) {
    if (size >= sweepAt && (size < MOST || now - sweptAt > PAUSE)) {
      sweep(now);
    }
    if (size >= MOST) {
      return null;
    }
    Directory names = directories.computeIfAbsent(directory, key -> new Directory());
    if (!names.suspect.isEmpty() || hasOtherSuspectName(inode, directory, name, now)) {
      return null;
    }
    Entry entry = names.valid.get(name);
    if (entry == null) {
      entry = new Entry(directory, name, now);
      names.valid.put(name, entry);
      size++;
    }
    entry.inode = inode;
    // Calls can use the name long before the answering thread gets to report it as sent.
    entry.until = later(entry.until, now + nanos);
    entry.renamed = false;
    entry.receiver = entry.receiver == thread || entry.isReceived(now) ? thread : 0;
    entry.confirmed = false;
    entry.unsent++;
    return entry;
  }

  /**
   * A rename's target then gets a substitute. A cached source would have the inode's own node id,
   * so the kernel would take two present names of one inode for different files.
   */
  @GuardedBy("this")
  private boolean hasOtherSuspectName(long inode, long directory, Name name, long now) {
    for (SuspectInodes.Link link : byInode.of(inode, now)) {
      if (link.directory() != directory || !link.name().equals(name)) {
        return true;
      }
    }
    return false;
  }

  /** Whether the kernel may have so many names of the directory. */
  public synchronized boolean hasAtLeast(long directory, int count, long now) {
    Directory names = directories.get(directory);
    if (names != null && names.valid.size() >= count) {
      removeExpired(names.valid, now);
    }
    return names != null && names.valid.size() >= count;
  }

  /**
   * @param nanos for how long the answer lets the kernel cache the name
   * @param renews whether the kernel may have had the dentry before
   */
  public synchronized void sent(Entry entry, long now, long nanos, boolean renews) {
    long received = now + MARGIN;
    entry.unsent--;
    entry.until = later(entry.until, received + nanos);
    entry.settledAt = later(entry.settledAt, renews ? received : now);
    entry.receivedAt = later(entry.receivedAt, received);
    Directory names = directories.get(entry.directory);
    if (names != null && names.suspect.get(entry.name) == entry) {
      index(entry);
    }
  }

  @GuardedBy("this")
  private void index(Entry suspect) {
    if (suspect.inode != ABSENT && !suspect.renamed) {
      byInode.add(
          suspect.inode, new SuspectInodes.Link(suspect.directory, suspect.name, suspect.until));
    }
  }

  /** See {@link SuspectInodes#of}. */
  public synchronized List<SuspectInodes.Link> suspectsOf(long inode, long time) {
    return byInode.of(inode, time);
  }

  /**
   * The kernel renames, and the new name is cached for as long as the old one would have been. In
   * another directory it is suspect, because it was not given under the lease of that directory.
   */
  public synchronized void renamed(
      long from, Name oldName, long to, Name newName, boolean exchange, long now) {
    boolean leased = from == to && !hasSuspects(from);
    Entry source = find(from, oldName);
    Entry target = find(to, newName);
    replace(to, newName, source, leased, now);
    if (exchange) {
      replace(from, oldName, target, leased, now);
    }
  }

  /** Called before the answer to a request that has removed the name. */
  public synchronized void onRemoved(long directory, Name name, long now) {
    Entry entry = find(directory, name);
    if (entry != null) {
      entry.endSoon(now);
    }
  }

  @GuardedBy("this")
  private @Nullable Entry find(long directory, Name name) {
    Directory names = directories.get(directory);
    return names == null ? null : names.find(name);
  }

  @GuardedBy("this")
  private void replace(long directory, Name name, @Nullable Entry moved, boolean valid, long now) {
    Directory names = directories.get(directory);
    if (names != null && (names.valid.remove(name) != null || names.suspect.remove(name) != null)) {
      size--;
    }
    if (moved == null) {
      return;
    }
    moved.renamed = true;
    byInode.remove(moved.inode, moved.directory, moved.name);
    Entry entry = new Entry(directory, name, moved.settledAt);
    entry.inode = moved.inode;
    entry.until = moved.until;
    entry.receivedAt = now + MARGIN;
    moved.endSoon(now);
    if (moved.unsent > 0) {
      entry.until += LONGEST; // it is not known yet when the answer will be sent
      entry.settledAt = entry.until;
    }
    names = directories.computeIfAbsent(directory, key -> new Directory());
    (valid ? names.valid : names.suspect).put(name, entry);
    if (!valid) {
      index(entry);
    }
    size++;
  }

  /** Whether any name of this inode is recorded. */
  public boolean contains(long directory) {
    return directories.containsKey(directory);
  }

  /** Makes all names of the directory suspect. */
  public void suspect(long directory) {
    if (contains(directory)) {
      synchronized (this) {
        Directory names = directories.get(directory);
        if (names != null && !names.valid.isEmpty()) {
          for (Entry entry : names.valid.values()) {
            index(entry);
          }
          names.suspect.putAll(names.valid);
          names.valid = new HashMap<>();
        }
      }
    }
  }

  public synchronized void suspectAll() {
    directories.keySet().forEach(this::suspect);
  }

  public boolean hasSuspects(long directory) {
    if (!contains(directory)) {
      return false;
    }
    synchronized (this) {
      Directory names = directories.get(directory);
      return names != null && !names.suspect.isEmpty();
    }
  }

  /** The suspect names that have not expired. */
  synchronized List<Suspect> suspects(long directory, long now) {
    List<Suspect> suspects = new ArrayList<>();
    Directory names = directories.get(directory);
    if (names != null) {
      removeExpired(names.suspect, now);
      for (Entry entry : names.suspect.values()) {
        suspects.add(entry.at(now));
      }
    }
    return suspects;
  }

  /** Whether the kernel may still use this suspect name. */
  synchronized boolean isCached(long directory, Entry entry, long now) {
    return find(directory, entry.name) == entry && !entry.hasExpired(now);
  }

  /** Null if the name is not suspect. */
  synchronized @Nullable Suspect suspectNamed(long directory, Name name, long now) {
    Directory names = directories.get(directory);
    Entry entry = names == null ? null : names.suspect.get(name);
    return entry == null ? null : entry.at(now);
  }

  /** A thread that sends a request has received its earlier answers. */
  synchronized void onRequest(long directory, int thread) {
    Directory names = directories.get(directory);
    if (names != null && thread != 0) {
      for (Entry entry : names.suspect.values()) {
        entry.confirmed |= entry.receiver == thread;
      }
    }
  }

  /**
   * @param wrong whether the filesystem has another inode under this suspect name
   */
  synchronized void mark(Entry entry, boolean wrong) {
    entry.wrong = wrong;
  }

  synchronized void onUnhashed(Entry entry) {
    entry.unhashed = true;
  }

  /** No call in progress has found the inode under this name, unless the name is recorded. */
  synchronized void onUnused(long directory, Name name, long inode) {
    Entry entry = find(directory, name);
    if (entry == null || entry.inode != inode) {
      byInode.remove(inode, directory, name);
    }
  }

  /** The kernel has dropped this suspect name. */
  synchronized void dropped(long directory, Entry entry) {
    Directory names = directories.get(directory);
    if (names != null && names.suspect.remove(entry.name, entry)) {
      byInode.remove(entry.inode, directory, entry.name);
      size--;
    }
  }

  @GuardedBy("this")
  private void sweep(long now) {
    for (Directory names : directories.values()) {
      removeExpired(names.valid, now);
      removeExpired(names.suspect, now);
    }
    directories.values().removeIf(names -> names.valid.isEmpty() && names.suspect.isEmpty());
    sweepAt = Math.min(MOST, Math.max(FIRST_SWEEP, 2 * size));
    sweptAt = now;
  }

  @GuardedBy("this")
  private void removeExpired(Map<Name, Entry> entries, long now) {
    int before = entries.size();
    entries.values().removeIf(entry -> entry.hasExpired(now));
    size -= before - entries.size();
  }

  public static long later(long a, long b) {
    return a - b > 0 ? a : b;
  }
}
