package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.FileAllowance;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.InodeTable;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Inodes.Step;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quota.Use;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.MeasuredFile;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetQuota;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Sets quotas, and lets inodes count for other quotas when they move. */
public final class QuotaCommands {
  /** A larger directory does not move to another quota at once: other commands would wait. */
  static final int MOST_MOVED = 100_000;

  private final Inodes inodes;
  private final Quotas quotas;

  public QuotaCommands(Inodes inodes) {
    this.inodes = inodes;
    this.quotas = inodes.quotas();
  }

  // ---- limits

  /**
   * Sets the limits of a directory or a user, and counts what is there. There may be more than the
   * limits allow; then nothing can be added.
   */
  public Reply set(SetQuota set) {
    if (set.getMaxInodes() < 0 || set.getMaxBytes() < 0) {
      throw new RefusedException(Errno.EINVAL, "a limit beyond 2^63");
    }
    if (set.getDirectory() != 0) {
      setDirectory(inodes.directory(set.getDirectory()), set);
    } else if (set.getUser() != 0) {
      setUser(set);
    } else {
      throw new RefusedException(Errno.EINVAL, "root has no quota");
    }
    quotas.setVersion(quotas.version() + 1);
    return FixedReplies.DONE;
  }

  private void setDirectory(Directory directory, SetQuota set) {
    if (!quotas.isLimited(directory.id) && (set.getMaxInodes() != 0 || set.getMaxBytes() != 0)) {
      checkNamesBelow(directory);
    }
    Quota quota = quotas.ofDirectory(directory.id);
    boolean before = quota.isLimited();
    boolean limitedBytes = quotas.limitBytes(quotas.within(directory), 0);
    quota.change(set);
    if (quota.isLimited() && !before) {
      // Removed files may count for it still, from the time of an earlier quota.
      Use left = quota.use();
      quotas.count(quota.above, left, -1);
      quota.above = directory.quota;
      quotas.count(quota.above, left, 1);
      quota.count(recharge(directory, directory.quota, directory.id), 1);
    } else if (!quota.isLimited()) {
      quota.count(before ? recharge(directory, directory.id, quota.above) : Use.NONE, -1);
      quotas.count(directory.id, Use.NONE, 1);
    }
    if (!limitedBytes && quotas.limitBytes(quotas.within(directory), 0)) {
      limited(directory);
    }
  }

  /** EXDEV if a file below has a name elsewhere: it could only count for one of both. */
  private void checkNamesBelow(Directory top) {
    Map<Inode, List<ByteString>> names = new LinkedHashMap<>(); // all replicas name the same file
    inodes.walkBelow(
        top,
        (parent, entry, inode) -> {
          if (!inode.isDirectory() && inode.links > 1) {
            names.computeIfAbsent(inode, file -> new ArrayList<>()).add(entry.name());
          }
          return inode.isDirectory() && quotas.isLimited(inode.id) ? Step.SKIP : Step.ENTER;
        });
    names.forEach((file, found) -> {
      if (file.links > found.size()) {
        throw new RefusedException(
            Errno.EXDEV,
            "the file '"
                + found.get(0).toStringUtf8()
                + "' in it also has a name outside (a hard link): remove one of them, or copy it");
      }
    });
  }

  private void setUser(SetQuota set) {
    Quota known = quotas.ofUser(set.getUser());
    Quota quota = known == null ? Quota.ofUser(set.getUser()) : known;
    boolean limitedBytes = quota.maxBytes != 0;
    quota.change(set);
    if (!quota.isLimited()) {
      quotas.remove(quota);
      return;
    }
    quotas.add(quota);
    InodeTable table = inodes.table();
    for (Inode one = table.after(0); one != null; one = table.after(one.id)) {
      if (one.uid == quota.user && known == null) {
        quota.count(quotas.use(one), 1);
      }
      if (one.uid == quota.user && !limitedBytes && quota.maxBytes != 0) {
        quotas.limited(one);
      }
    }
  }

  /**
   * Lets everything below a directory that counts for one quota first count for another one.
   * Returns how much it is, with what is below directories that have a quota of their own.
   */
  private Use recharge(Directory top, long from, long to) {
    Use[] use = {Use.NONE};
    inodes.walkBelow(
        top,
        (parent, entry, inode) -> {
          if (inode.quota != from) {
            return Step.SKIP; // a file whose other name was here, too
          }
          inodes.recharge(inode, to);
          use[0] = use[0].plus(quotas.use(inode));
          Quota own = ownQuota(inode);
          if (own == null) {
            return Step.ENTER;
          }
          own.above = to;
          use[0] = use[0].plus(own.use());
          return Step.SKIP;
        });
    return use[0];
  }

  private @Nullable Quota ownQuota(Inode inode) {
    return inode.isDirectory() ? quotas.find(inode.id) : null;
  }

  /** The memory of an inode and of everything below it is limited from now on. */
  private void limited(Inode top) {
    inodes.walk(
        List.of(top),
        inode -> {
          quotas.limited(inode);
          return Step.ENTER;
        });
  }

  // ---- moves

  /**
   * Lets files count with what their homes have told the leader. That stays so if the command is
   * refused, so that an eviction makes room for all of it.
   */
  public void measured(List<MeasuredFile> files) {
    for (MeasuredFile measured : files) {
      Inode file = inodes.find(measured.getInode());
      if (file != null && quotas.isUnmeasured(file)) {
        quotas.allow(file, FileAllowance.of(measured.getAllocatedBytes(), false));
      }
    }
  }

  /**
   * To be called before an inode gets a name in this directory, and after all other checks. EXDEV
   * if it cannot count for the quota there.
   */
  void linked(Inode inode, Directory to) {
    if (quotas.isEmpty() || quotas.within(to) == inode.quota) {
      return;
    }
    if (inode.links > 0 && quotas.isEnforced()) {
      throw new RefusedException(Errno.EXDEV, "a file cannot have names under different quotas");
    }
    move(inode, quotas.within(to), size(inode), Use.NONE);
  }

  /** To be called before an inode moves to another directory, and after all other checks. */
  void moves(Inode inode, Directory from, Directory to) {
    if (!quotas.isEmpty() && quotas.within(from) != quotas.within(to)) {
      move(inode, quotas.within(to), size(inode), Use.NONE);
    }
  }

  /** To be called before two inodes change places, and after all other checks. */
  void exchange(Inode one, Directory from, Inode other, Directory to) {
    if (quotas.isEmpty() || quotas.within(from) == quotas.within(to)) {
      return;
    }
    Use size = size(one);
    Use otherSize = size(other);
    checkRoom(other.quota, quotas.within(from), otherSize.minus(size));
    move(one, quotas.within(to), size, otherSize);
    move(other, quotas.within(from), otherSize, otherSize);
  }

  /**
   * @param leaving what leaves the other quota at the same time
   */
  private void move(Inode inode, long to, Use size, Use leaving) {
    long from = inode.quota;
    if (from == to) {
      return;
    }
    checkRoom(from, to, size.minus(leaving));
    boolean limits = quotas.limitBytes(to, 0) && !quotas.limitBytes(from, 0);
    quotas.count(from, size, -1);
    inodes.recharge(inode, to);
    Quota own = ownQuota(inode);
    if (own != null) {
      own.above = to;
    } else if (inode instanceof Directory directory) {
      var _ = recharge(directory, from, to);
    }
    quotas.count(to, size, 1);
    if (limits) {
      limited(inode);
      quotas.setVersion(quotas.version() + 1);
    }
  }

  /** EDQUOT if a quota has no room for what it does not have yet. */
  private void checkRoom(long from, long to, Use size) {
    List<Quota> had = quotas.chain(from);
    for (Quota quota : quotas.chain(to)) {
      if (!had.contains(quota)) {
        quotas.checkRoom(quota, size);
      }
    }
  }

  /**
   * What an inode is with all that is below it. EXDEV if that is too much to move at once, or if a
   * file among it has a name elsewhere.
   */
  public Use size(Inode top) {
    Use[] size = {Use.NONE};
    Map<Inode, Integer> names = new HashMap<>();
    inodes.walk(
        List.of(top),
        inode -> {
          if (inode.quota == top.quota && noteName(inode, names)) {
            size[0] = size[0].plus(quotas.use(inode));
          }
          Quota own = ownQuota(inode);
          if (own != null) {
            size[0] = size[0].plus(own.use());
          }
          if (size[0].inodes() > MOST_MOVED && quotas.isEnforced()) {
            throw new RefusedException(
                Errno.EXDEV,
                "more than " + MOST_MOVED + " files do not move to another quota at once");
          }
          return own == null ? Step.ENTER : Step.SKIP;
        });
    if (quotas.isEnforced() && names.entrySet().stream().anyMatch(QuotaCommands::isElsewhere)) {
      throw new RefusedException(Errno.EXDEV, "a file cannot have names under different quotas");
    }
    return size[0];
  }

  /** Returns whether this is the first name of the inode that is seen. */
  private static boolean noteName(Inode inode, Map<Inode, Integer> names) {
    return inode.isDirectory() || inode.links <= 1 || names.merge(inode, 1, Integer::sum) == 1;
  }

  private static boolean isElsewhere(Map.Entry<Inode, Integer> names) {
    return names.getKey().links > names.getValue();
  }
}
