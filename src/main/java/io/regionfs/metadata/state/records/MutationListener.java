package io.regionfs.metadata.state.records;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Is called before an inode or the names in a directory change. It finds out what each command
 * changed, keeps the checksum of all inodes and names up to date, and saves old versions for a
 * snapshot in progress.
 */
public final class MutationListener {
  private final ChangedInodes changedInodes = new ChangedInodes();
  private final FileCensus census = new FileCensus();

  /** The inodes that the present command may change, each once. */
  private final List<Touched> touched = new ArrayList<>();

  /** The sum of the checksums of all records. A sum does not depend on their order. */
  private long sum;

  private @Nullable PreImages preImages;

  /**
   * @param made whether this command created the inode
   * @param visible the checksum of what clients could see before the command
   * @param group under which the census counted the inode before the command
   */
  private record Touched(
      Inode inode, boolean made, long visible, FileCensus.@Nullable Group group) {}

  public void begin() {
    changedInodes.clear();
  }

  /** To be called before an inode changes. Names in it are reported by {@link #beforeNames}. */
  void before(Inode inode) {
    if (inode.isTouched()) {
      return;
    }
    if (preImages != null) {
      preImages.save(inode);
    }
    sum -= inode.print();
    touched.add(new Touched(inode, false, inode.visible(), FileCensus.groupOf(inode)));
    inode.setTouched(true);
  }

  /**
   * Lets an inode count for another quota. This may concern millions of inodes at once, so they are
   * not noted one by one.
   */
  void recharge(Inode inode, long quota) {
    if (inode.isTouched()) {
      inode.quota = quota;
      return;
    }
    if (preImages != null) {
      preImages.save(inode);
    }
    sum -= inode.print();
    inode.quota = quota;
    sum += inode.print();
  }

  /** To be called after an inode was created. */
  void added(Inode inode) {
    if (preImages != null) {
      preImages.added(inode.id);
    }
    touched.add(new Touched(inode, true, 0, null));
    inode.setTouched(true);
  }

  void beforeRemoval(Inode inode) {
    before(inode);
    inode.setGone();
  }

  /** To be called before a name is added or removed or gets another inode. */
  void beforeNames(Directory directory) {
    before(directory);
    changedInodes.note(directory.id);
  }

  /** To be called after an entry was added to a directory. */
  public void added(Directory directory, Entry entry) {
    sum += entry.print(directory.id);
  }

  /**
   * To be called before an entry is removed or gets another inode. In the second case it is
   * reported as added afterwards.
   */
  void before(Directory directory, Entry entry) {
    if (preImages != null) {
      preImages.save(directory, entry);
    }
    sum -= entry.print(directory.id);
    changedInodes.note(entry.inode); // its lease covers this name
  }

  /** Nobody may answer from what is cached of the inode, although it is as it was. */
  void noteChanged(long inode) {
    changedInodes.note(inode);
  }

  /** Makes sure that these nodes hear of the change. */
  public void tell(long inode, List<Integer> nodes) {
    changedInodes.tell(inode, nodes);
  }

  /** Makes sure that all nodes hear of the change. */
  void tellAll(long inode) {
    changedInodes.tellAll(inode);
  }

  /** The inode gives programs privileges now, and may not have done so before. */
  void privileged(Inode inode) {
    if (inode.opens != null) {
      changedInodes.tell(inode.id, inode.opens.writers());
    }
  }

  /** The inode is dead, and its home has to drop its bytes. */
  void dead(int home, long inode) {
    sum += printOfDead(home, inode);
    if (preImages != null) {
      preImages.dead().added(home, inode);
    }
  }

  void dropped(int home, long inode) {
    sum -= printOfDead(home, inode);
    if (preImages != null) {
      preImages.dead().dropped(home, inode);
    }
  }

  private static long printOfDead(int home, long inode) {
    return new Fingerprint().add(home).add(inode).value();
  }

  /** To be called after each command. Records what clients see differently now. */
  public void end() {
    for (Touched one : touched) {
      Inode inode = one.inode;
      inode.setTouched(false);
      census.changed(one.group, inode.isGone() ? null : FileCensus.groupOf(inode));
      if (!inode.isGone()) {
        sum += inode.print();
      }
      if (!one.made && (inode.isGone() || inode.visible() != one.visible)) {
        changedInodes.note(inode.id);
      }
    }
    touched.clear();
  }

  /** Valid between two commands. */
  public FileCensus census() {
    return census;
  }

  public ChangedInodes changes() {
    return changedInodes;
  }

  /** The checksum of all inodes, names and dead inodes. Valid between two commands. */
  public long sum() {
    return sum;
  }

  /** Starts to save old versions there, or stops if this is null. Called between two commands. */
  public void saveTo(@Nullable PreImages images) {
    preImages = images;
  }

  public boolean isSaving() {
    return preImages != null;
  }
}
