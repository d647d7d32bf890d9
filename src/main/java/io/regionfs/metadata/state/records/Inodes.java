package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.Metadata;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Removal;
import java.util.ArrayDeque;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * All inodes by number, and the dead inodes of each home. A dead inode is a file that has no name
 * and is not open, but whose bytes its home may still hold.
 */
public final class Inodes {
  private static final int ROOT_MODE = 0755;

  /** Only attributes up to this size are shared. Larger ones are rarely equal in many inodes. */
  private static final int MAX_SHARED_BYTES = 1024;

  static final ByteString LOST_STORES = ByteString.copyFromUtf8(Metadata.LOST_STORES);

  private final MutationListener mutations;
  private final InodeTable table = new InodeTable();
  private final TreeMap<Integer, NavigableSet<Long>> deadByHome = new TreeMap<>();

  private final LayoutTable layouts = new LayoutTable();
  private final Interner<Xattrs> sharedXattrs = new Interner<>();
  private final Interner<ByteString> sharedBytes = new Interner<>();
  private final LockMarks lockMarks = new LockMarks();
  private final LockRights lockRights = new LockRights();
  private final Exports exports = new Exports();
  private final NavigableSet<Long> evicting = new TreeSet<>();
  private final TreeSet<Long> caches = new TreeSet<>();
  private final NavigableSet<Long> withLostStores = new TreeSet<>();
  private final HiddenNames hiddenNames = new HiddenNames();
  private final NewInCaches newInCaches = new NewInCaches(hiddenNames);

  private final Quotas quotas = new Quotas();
  private final Delegations delegations = new Delegations(quotas.hosts());
  private @Nullable Set<Long> removed;
  private long lastId;

  public Inodes(MutationListener mutations) {
    this.mutations = mutations;
  }

  /** Adds the root directory of a new namespace. */
  public void addRoot() {
    lastId = InodeId.ROOT.value();
    Create create = Create.newBuilder().setType(FileType.FILE_TYPE_DIRECTORY).build();
    put(new Directory(lastId, lastId, create, 0, ROOT_MODE, 0));
  }

  public @Nullable Inode find(long id) {
    return table.find(id);
  }

  public Exports exports() {
    return exports;
  }

  /** The directories that are {@link EvictionRule#isTop}. The set is derived from the inodes. */
  public NavigableSet<Long> evicting() {
    return evicting;
  }

  /** The top directories of caches. Derived from their attributes. */
  public NavigableSet<Long> caches() {
    return caches;
  }

  /** The files with {@link Metadata#LOST_STORES}. Derived from their attributes. */
  public NavigableSet<Long> withLostStores() {
    return withLostStores;
  }

  public NewInCaches newInCaches() {
    return newInCaches;
  }

  public HiddenNames hiddenNames() {
    return hiddenNames;
  }

  /** Notes that a program has changed a cache's directory, and adds to its {@link HiddenNames}. */
  public void hide(Directory directory, List<ByteString> names, long version) {
    hiddenNames.add(directory.id, names, version);
    newInCaches.onChanged(directory);
  }

  public Delegations delegations() {
    return delegations;
  }

  public LockMarks lockMarks() {
    return lockMarks;
  }

  public LockRights lockRights() {
    return lockRights;
  }

  /** The node that has a delegated inode or a {@link LockRights#key}; 0: none. */
  public int holderOf(long key) {
    return key < 0 ? lockRights.holder(LockRights.key(key)) : delegations.holder(key);
  }

  public Quotas quotas() {
    return quotas;
  }

  /** Uses one name of an inode. */
  @FunctionalInterface
  public interface NameUse {
    void with(Directory directory, Entry entry);
  }

  /**
   * Calls the given function for each name of a file. Only for a file that has or had hard links
   * are the directories searched.
   */
  public void forEachNameOf(Inode file, NameUse use) {
    if (file.links == 1 && file.namedIn != null && file.name != null) {
      use.with(file.namedIn, file.name);
      return;
    }
    int[] missing = {file.links};
    for (Inode one = table.after(0); one != null && missing[0] > 0; one = table.after(one.id)) {
      if (one instanceof Directory directory) {
        directory.visitAfter(
            0,
            entry -> {
              if (entry.inode == file.id) {
                use.with(directory, entry);
                missing[0]--;
              }
              return missing[0] > 0;
            });
      }
    }
  }

  /** How a walk goes on after an inode. For a file, ENTER and SKIP are the same. */
  public enum Step {
    ENTER,
    SKIP,
    STOP
  }

  /** Gets each name that a walk finds. It must not add or remove names. */
  @FunctionalInterface
  public interface NameVisitor {
    Step visit(Directory parent, Entry entry, Inode inode);
  }

  /**
   * Visits the names below a directory, breadth first and in the order of their cookies, which is
   * the same at all replicas. A file is visited once for each name.
   */
  public void walkBelow(Directory top, NameVisitor visitor) {
    walkBelow(new ArrayDeque<>(List.of(top)), visitor);
  }

  private void walkBelow(Queue<Directory> left, NameVisitor visitor) {
    boolean goesOn = true;
    while (goesOn && !left.isEmpty()) {
      Directory parent = left.remove();
      goesOn =
          parent.visitAfter(
              0,
              entry -> {
                Inode inode = of(entry);
                return follow(visitor.visit(parent, entry, inode), inode, left);
              });
    }
  }

  /** Visits these inodes, and then those below them as {@link #walkBelow} does. */
  public void walk(List<Inode> tops, Function<Inode, Step> visitor) {
    Queue<Directory> left = new ArrayDeque<>();
    for (Inode top : tops) {
      if (!follow(visitor.apply(top), top, left)) {
        return;
      }
    }
    walkBelow(left, (parent, entry, inode) -> visitor.apply(inode));
  }

  /** Returns whether the walk goes on. */
  private static boolean follow(Step step, Inode inode, Queue<Directory> left) {
    if (step == Step.ENTER && inode instanceof Directory directory) {
      left.add(directory);
    }
    return step != Step.STOP;
  }

  /** To be called when a directory has been restored with its entries and their inodes. */
  public void noteNames(Directory directory) {
    directory.visitAfter(
        0,
        entry -> {
          noteName(directory, entry);
          return true;
        });
  }

  private void noteName(Directory directory, Entry entry) {
    Inode inode = table.find(entry.inode);
    if (inode != null) {
      entry.setType(inode.type());
      inode.name = entry;
      inode.namedIn = directory;
    }
    newInCaches.onNamed(directory, entry, inode);
  }

  private void forgetName(Directory directory, Entry entry) {
    newInCaches.onStruck(directory, entry);
    Inode inode = table.find(entry.inode);
    if (inode != null && inode.name == entry) {
      inode.name = null;
      inode.namedIn = null;
    }
  }

  /** Takes an inode out without any effect on the others, because its delegation has ended. */
  public void leave(Inode inode) {
    table.remove(inode);
    evicting.remove(inode.id);
    layouts.remove(inode.layout());
  }

  public InodeTable table() {
    return table;
  }

  /** Returns the inode; ENOENT if there is none. */
  public Inode get(long id) {
    Inode inode = table.find(id);
    if (inode == null) {
      throw new RefusedException(Errno.ENOENT, "no inode " + id);
    }
    return inode;
  }

  /** Returns the inode of a name. It exists as long as the name does. */
  public Inode of(Entry entry) {
    Inode inode = table.find(entry.inode);
    if (inode == null) {
      throw new IllegalStateException("a name without inode " + entry.inode);
    }
    return inode;
  }

  /**
   * Returns a directory in which names can be added and removed. ENOTDIR if the inode is no
   * directory; ENOENT if it does not exist or was removed.
   */
  public Directory directory(long id) {
    if (!(get(id) instanceof Directory directory)) {
      throw new RefusedException(Errno.ENOTDIR, "inode " + id + " is no directory");
    }
    if (directory.links == 0) {
      throw new RefusedException(Errno.ENOENT, "directory " + id + " was removed");
    }
    return directory;
  }

  /**
   * Whether the directory is the other inode or lies below it. In a part of the namespace, the
   * search ends where the part ends.
   */
  public boolean isWithin(Directory directory, Inode other) {
    @Nullable Inode up = directory;
    while (!other.equals(up) && up instanceof Directory child && child.parent != child.id) {
      up = find(child.parent);
    }
    return other.equals(up);
  }

  /**
   * Returns the number for a new inode: the proposed one, or a larger one if the proposed one may
   * have been used before.
   */
  public long nextId(long proposed) {
    lastId = Math.max(proposed, lastId + 1);
    return lastId;
  }

  /** Sets aside numbers for inodes that a node will make by itself. Returns the first. */
  public long reserve(int count) {
    long first = lastId + 1;
    lastId += count;
    return first;
  }

  public long lastId() {
    return lastId;
  }

  public void setLastId(long id) {
    lastId = id;
  }

  public int count() {
    return table.count();
  }

  /** Adds a new inode with its first name. */
  public void add(Inode inode, Directory parent, ByteString name) {
    put(inode);
    enter(parent, name, inode);
  }

  /** Adds an inode without a name. In a snapshot, names are restored with their directories. */
  public void put(Inode inode) {
    table.add(inode);

    mutations.added(inode);
    inode.setLayout(layouts.add(inode.layout()));
  }

  /**
   * To be called before an inode changes. Changes of the names in a directory are reported
   * separately.
   */
  public void touch(Inode inode) {
    mutations.before(inode);
  }

  /** Lets an inode count for another quota. Nobody can see this. */
  public void recharge(Inode inode, long quota) {
    mutations.recharge(inode, quota);
  }

  /** Makes everybody drop what they have cached of the inode, although it is as it was. */
  public void noteChanged(long inode) {
    mutations.noteChanged(inode);
  }

  /**
   * To be called after a change of the mode or the extended attributes. If the file now gives
   * privileges, the nodes that write it must hear of it.
   */
  public void mayHaveGivenPrivileges(Inode inode) {
    if (inode.givesPrivileges()) {
      mutations.privileged(inode);
    }
  }

  public void setXattrs(Inode inode, Xattrs xattrs) {
    touch(inode);
    boolean wasCached = CachedInodes.isCached(inode);
    boolean lackedStores = inode.lacksStores();
    if (xattrs.get(CachedInodes.CACHE) != null) {
      caches.add(inode.id);
    } else if (!caches.isEmpty()) {
      caches.remove(inode.id);
    }
    if (xattrs.get(LOST_STORES) != null) {
      withLostStores.add(inode.id);
    } else if (!withLostStores.isEmpty()) {
      withLostStores.remove(inode.id);
    }
    if (xattrs.isEmpty()) {
      inode.xattrs = null;
    } else {
      boolean small = xattrs.totalBytes() <= MAX_SHARED_BYTES;
      inode.xattrs = small ? sharedXattrs.of(xattrs) : xattrs;
    }
    if (inode.lacksStores() && !lackedStores) {
      mutations.tellAll(inode.id);
    }
    if (wasCached && !CachedInodes.isCached(inode)) {
      newInCaches.onLeft(inode);
    }
    if (EvictionRule.isTop(inode)) {
      evicting.add(inode.id);
    } else if (inode.isDirectory()) {
      evicting.remove(inode.id);
    }
  }

  /**
   * Returns an equal object for the name or value of an extended attribute, so that many inodes can
   * share it.
   */
  public ByteString shared(ByteString bytes) {
    return bytes.size() <= MAX_SHARED_BYTES ? sharedBytes.of(bytes) : bytes;
  }

  /** Adds a name, which must not exist yet. */
  public void enter(Directory directory, ByteString name, Inode inode) {
    mutations.beforeNames(directory);
    Entry entry = directory.add(name, inode.id);
    noteName(directory, entry);
    exports.entered(directory, entry);
    mutations.added(directory, entry);
  }

  public void strike(Directory directory, Entry entry) {
    mutations.beforeNames(directory);
    mutations.before(directory, entry);
    forgetName(directory, entry);
    exports.struck(directory, entry);
    directory.remove(entry);
  }

  /** Lets the name refer to another inode. */
  public void replace(Directory directory, Entry entry, Inode inode) {
    mutations.beforeNames(directory);
    mutations.before(directory, entry);
    forgetName(directory, entry);
    exports.struck(directory, entry);
    entry.inode = inode.id;
    noteName(directory, entry);
    exports.entered(directory, entry);
    mutations.added(directory, entry);
  }

  /**
   * Updates an inode after it has lost one name in this directory, because the name was removed or
   * now refers to another inode.
   */
  public Removal unlinked(Inode inode, Directory parent, CommandTime now) {
    touch(inode);
    inode.changed(now);
    if (inode.isDirectory()) {
      inode.links = 0;
      touch(parent);
      parent.links--;
    } else {
      inode.links--;
    }

    return removeIfDead(inode);
  }

  /**
   * Removes the inode if it is dead. The number of a dead file is kept until its home has dropped
   * the bytes.
   */
  public Removal removeIfDead(Inode inode) {
    if (!inode.isDead()) {
      return Removal.getDefaultInstance();
    }
    mutations.beforeRemoval(inode);
    table.remove(inode);

    if (removed != null) {
      removed.add(inode.id);
    }
    exports.remove(inode.id);
    lockMarks.endOfFile(inode.id);
    lockRights.remove(inode.id);
    evicting.remove(inode.id);
    caches.remove(inode.id);
    hiddenNames.remove(inode.id);
    withLostStores.remove(inode.id);
    delegations.remove(inode.id);
    quotas.removed(inode);
    layouts.remove(inode.layout());
    if (inode.home() == 0) {
      return Removal.getDefaultInstance();
    }
    Removal.Builder removal = Removal.newBuilder().setDeadInode(inode.id).setHome(inode.home());
    for (ReplicaSet part : inode.layout().parts()) {
      part.hosts().forEach(host -> addDead(host.value(), inode.id));
      if (part.primary().value() != inode.home()) {
        removal.addOtherPrimaries(part.primary().value());
      }
    }
    return removal.build();
  }

  public void addDead(int home, long id) {
    if (deadByHome.computeIfAbsent(home, key -> new TreeSet<>()).add(id)) {
      mutations.dead(home, id);
    }
  }

  /** Returns dead inodes of a home, up to the limit. */
  public List<Long> dead(int home, int limit) {
    return deadAfter(home, 0, limit);
  }

  /** The same from an inode number on, in ascending order. */
  public List<Long> deadAfter(int home, long after, int limit) {
    NavigableSet<Long> dead = deadByHome.get(home);
    return dead == null ? List.of() : dead.tailSet(after, false).stream().limit(limit).toList();
  }

  /** Adds the numbers of inodes that commands remove from now on to a set. */
  public void noteRemoved(Set<Long> numbers) {
    removed = numbers;
  }

  /** Nobody will ask for the dead inodes. */
  public void forgetDead() {
    deadByHome.clear();
  }

  /** The dead inodes by home. Homes and inodes are in ascending order. */
  public NavigableMap<Integer, NavigableSet<Long>> dead() {
    return deadByHome;
  }

  public void dropped(int home, List<Long> ids) {
    NavigableSet<Long> dead = deadByHome.get(home);
    if (dead == null) {
      return;
    }
    for (long id : ids) {
      if (dead.remove(id)) {
        mutations.dropped(home, id);
      }
    }
    if (dead.isEmpty()) {
      deadByHome.remove(home);
    }
  }

  /** Whether this node is the home of an inode, or may still hold the bytes of a dead one. */
  boolean isHome(int node) {
    return countAtHome(node) > 0 || deadByHome.containsKey(node);
  }

  /**
   * Stores a layout as it is. {@link io.regionfs.metadata.state.commands.LayoutCommands} checks it
   * and gives it its version.
   */
  public void setLayout(Inode inode, Layout layout) {
    if (!layout.equals(inode.layout())) {
      touch(inode);
      layouts.remove(inode.layout());
      inode.setLayout(layouts.add(layout));
    }
  }

  public LayoutTable layouts() {
    return layouts;
  }

  /** The number of inodes of which this node is the primary of a part. */
  public int countAtHome(int node) {
    return layouts.primariesAt(node);
  }

  /** Refuses names that no entry can have: ENAMETOOLONG, EINVAL. */
  public static void checkName(ByteString name) {
    int size = name.size();
    if (size > Name.MAX_BYTES) {
      throw new RefusedException(Errno.ENAMETOOLONG, "name of " + size + " bytes");
    }
    boolean dots = size <= 2 && size > 0 && name.byteAt(0) == '.' && name.byteAt(size - 1) == '.';
    if (size == 0 || dots) {
      throw new RefusedException(Errno.EINVAL, "not a name: \"" + name.toStringUtf8() + "\"");
    }
    for (int i = 0; i < size; i++) {
      if (name.byteAt(i) == '/' || name.byteAt(i) == 0) {
        throw new RefusedException(Errno.EINVAL, "name with a slash or NUL");
      }
    }
  }

  /** Null if there is no such directory, or no such name in it. */
  public @Nullable Entry entry(ChangedName name) {
    return find(name.directory()) instanceof Directory found ? found.find(name.name()) : null;
  }

  /** The inode behind an {@link #entry}; null if there is none. */
  public @Nullable Inode behind(ChangedName name) {
    Entry entry = entry(name);
    return entry == null ? null : of(entry);
  }

  /**
   * Replaces equal values by one object, so that what many inodes have in common, such as an ACL,
   * is stored once. It remembers a fixed number of recent values, so it does not grow with the
   * number of inodes.
   */
  private static final class Interner<T> {
    private static final int SIZE = 4096;

    private final Object[] recent = new Object[SIZE];

    /** Returns an equal earlier value if one is remembered, or else this one. */
    @SuppressWarnings("unchecked") // the array contains only values of type T
    T of(T value) {
      int hash = value.hashCode();
      int slot = (hash ^ (hash >>> 12) ^ (hash >>> 24)) & (SIZE - 1);
      if (value.equals(recent[slot])) {
        return (T) recent[slot];
      }
      recent[slot] = value;
      return value;
    }
  }
}
