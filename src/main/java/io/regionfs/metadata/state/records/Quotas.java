package io.regionfs.metadata.state.records;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Layout;
import io.regionfs.metadata.state.records.Quota.Use;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The quotas of directories and users, and what counts for them.
 *
 * <p>Each inode knows the nearest directory above it that has a quota ({@link Inode#quota}). It
 * counts for that quota, for those above it, and for the quota of its owner. It counts from its
 * creation until it is removed from the table of inodes, so a removed file counts as long as it is
 * open. Its bytes are those that its home may use for it ({@link Allowances}).
 */
public final class Quotas {
  private final TreeMap<Long, Quota> ofDirectories = new TreeMap<>();
  private final TreeMap<Integer, Quota> ofUsers = new TreeMap<>();
  private final Allowances allowances = new Allowances();
  private final HostAllowances hosts = new HostAllowances(this);

  /** Changes with the limits, and when files come under a quota that limits their memory. */
  private long version;

  /** Whether commands are refused that need more than a quota has left. */
  private boolean enforced = true;

  public boolean isEmpty() {
    return ofDirectories.isEmpty() && ofUsers.isEmpty();
  }

  public long version() {
    return version;
  }

  public void setVersion(long version) {
    this.version = version;
  }

  public Allowances allowances() {
    return allowances;
  }

  public HostAllowances hosts() {
    return hosts;
  }

  /**
   * A node has told programs already that its commands in delegated directories are done. So these
   * are not refused. The node has kept them within its {@link HostAllowances}.
   */
  public void enforce(boolean enforced) {
    this.enforced = enforced;
  }

  public boolean isEnforced() {
    return enforced;
  }

  // ---- which quotas there are

  /** Whether this directory has a quota of its own. */
  public boolean isLimited(long directory) {
    return find(directory) != null;
  }

  /** The quota of a directory, if it limits anything. */
  public @Nullable Quota find(long directory) {
    Quota quota = ofDirectories.isEmpty() ? null : ofDirectories.get(directory);
    return quota != null && quota.isLimited() ? quota : null;
  }

  /** Whether the inode counts for any quota, or is a directory that has one. */
  public boolean coverAny(Inode inode) {
    return !isEmpty()
        && (inode.quota != 0 || isLimited(inode.id) || ofUsers.containsKey(inode.uid));
  }

  /** The users with a quota, in ascending order. */
  public Collection<Integer> users() {
    return ofUsers.keySet();
  }

  /** Whether any quota limits the memory of files. */
  public boolean limitBytes() {
    return all().stream().anyMatch(quota -> quota.maxBytes != 0);
  }

  /** Whether a quota limits the memory of this file. */
  public boolean limitBytes(Inode inode) {
    return !isEmpty() && limitBytes(inode.quota, inode.uid);
  }

  /** Whether only the file's home knows how much memory it uses. */
  public boolean isUnmeasured(Inode inode) {
    return inode.isAtHome() && !limitBytes(inode);
  }

  public boolean limitBytes(long nearest, int user) {
    return quotas(nearest, user).stream().anyMatch(quota -> quota.maxBytes != 0);
  }

  /** The directory whose quota is the nearest for what is in this directory; 0: none. */
  public long within(Directory directory) {
    return isLimited(directory.id) ? directory.id : directory.quota;
  }

  public Quota ofDirectory(long directory) {
    return ofDirectories.computeIfAbsent(directory, Quota::ofDirectory);
  }

  public @Nullable Quota ofUser(int user) {
    return ofUsers.get(user);
  }

  public void add(Quota quota) {
    if (quota.directory == 0) {
      ofUsers.put(quota.user, quota);
    } else {
      ofDirectories.put(quota.directory, quota);
    }
  }

  public void remove(Quota quota) {
    ofUsers.remove(quota.user, quota);
    ofDirectories.remove(quota.directory, quota);
  }

  /** The nearest quota and those above it. */
  public List<Quota> chain(long nearest) {
    List<Quota> chain = new ArrayList<>();
    Quota next = ofDirectories.get(nearest);
    while (next != null) {
      chain.add(next);
      next = ofDirectories.get(next.above);
    }
    return chain;
  }

  /** All quotas for which an inode counts. */
  public List<Quota> quotas(long nearest, int user) {
    List<Quota> quotas = chain(nearest);
    Quota own = ofUsers.get(user);
    if (own != null) {
      quotas.add(own);
    }
    return quotas;
  }

  /** All quotas, also those that end when the last removed file is closed. */
  public List<Quota> all() {
    List<Quota> all = new ArrayList<>(ofDirectories.values());
    all.addAll(ofUsers.values());
    return all;
  }

  // ---- what counts

  public Use use(Inode inode) {
    return new Use(1, allowances.of(inode));
  }

  /**
   * EDQUOT if a new inode would exceed a quota.
   *
   * @param nearest see {@link #within}
   */
  public void checkRoom(long nearest, int user) {
    if (!isEmpty()) {
      quotas(nearest, user).forEach(quota -> checkRoom(quota, Use.ONE_INODE));
    }
  }

  /** What is neither used nor reserved for a node; negative if the quota is exceeded. */
  public Use left(Quota quota) {
    return quota.left().minus(hosts.reservedOf(quota));
  }

  /** What all of these quotas have left. */
  public Use left(List<Quota> limiting) {
    return limiting.stream().map(this::left).reduce(Use.ANY, Use::min);
  }

  public void checkRoom(Quota quota, Use more) {
    if (enforced && !more.fitsInto(left(quota))) {
      throw new RefusedException(Errno.EDQUOT, "the quota is used up: " + quota.explain());
    }
  }

  /** Counts a new inode. */
  public void added(Inode inode) {
    if (!isEmpty()) {
      count(inode.quota, use(inode), 1);
      countForUser(inode.uid, use(inode), 1);
    }
  }

  /** Counts an inode no more. If it is a directory with a quota, the quota ends. */
  void removed(Inode inode) {
    if (!isEmpty()) {
      count(inode.quota, use(inode), -1);
      countForUser(inode.uid, use(inode), -1);
    }
    allowances.remove(inode);
    Quota own = inode.isDirectory() ? ofDirectories.get(inode.id) : null;
    if (own != null) {
      own.removeLimits();
      count(own.directory, Use.NONE, 1);
    }
  }

  /** EDQUOT if the user has no room for an inode. To be called before it gets this owner. */
  public void checkOwner(Inode inode, int user) {
    Quota own = ofUsers.get(user);
    if (own != null) {
      checkRoom(own, use(inode));
    }
  }

  /** To be called before the owner changes. */
  public void ownerChanges(Inode inode, int user) {
    if (ofUsers.isEmpty()) {
      return;
    }
    countForUser(inode.uid, use(inode), -1);
    countForUser(user, use(inode), 1);
    if (limitBytes(inode.quota, user) && !limitBytes(inode)) {
      version++;
      limited(inode);
    }
  }

  private void countForUser(int user, Use use, int sign) {
    Quota quota = ofUsers.get(user);
    if (quota != null) {
      quota.count(use, sign);
    }
  }

  /** Counts something for a quota and those above it. */
  public void count(long nearest, Use use, int sign) {
    for (Quota quota : chain(nearest)) {
      quota.count(use, sign);
      if (!quota.isLimited() && quota.inodes == 0) {
        ofDirectories.remove(quota.directory);
      }
    }
  }

  // ---- the memory of files

  /**
   * A quota limits the memory of this file from now on. If only the home knows how much memory it
   * uses, the home has to report it.
   */
  public void limited(Inode inode) {
    if (inode.isAtHome()) {
      allowances.note(inode);
    }
  }

  /** Changes what the primaries of a file may use for it. */
  public void allow(Inode inode, FileAllowance next) {
    if (next.awaitsReports() && !allowances.get(inode).awaitsReports()) {
      version++; // then all homes report
    }
    Use more = new Use(0, next.bytes() - allowances.of(inode));
    quotas(inode.quota, inode.uid).forEach(quota -> quota.count(more, 1));
    allowances.set(inode, next);
  }

  /** To be called when a file's layout has changed. What dropped parts had counts no more. */
  public void layoutChanged(Inode file, Layout before) {
    int parts = file.layout().parts().size();
    if (parts != before.parts().size() && limitBytes(file)) {
      allow(file, allowances.get(file).withParts(before.parts().size(), parts));
    }
  }

  /**
   * To be called after the attributes of a file were replaced by the home's. If its memory is
   * limited, what counts changes only when the home says that it will not use more.
   *
   * @param before what the file used or was allowed to use
   */
  public void settled(Inode inode, long before) {
    if (limitBytes(inode)) {
      allowances.keep(inode, before);
    } else {
      allowances.remove(inode);
      Use more = new Use(0, inode.allocatedBytes() - before);
      quotas(inode.quota, inode.uid).forEach(quota -> quota.count(more, 1));
    }
  }

  public void addTo(Fingerprint print) {
    if (version != 0) { // a state without quotas keeps the checksum of earlier versions
      print.add(version);
      all().forEach(quota -> quota.addTo(print));
      allowances.addTo(print);
    }
    hosts.addTo(print);
  }
}
