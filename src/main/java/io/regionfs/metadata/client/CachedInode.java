package io.regionfs.metadata.client;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.metadata.FileLease;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.Metadata.DirectoryPage;
import io.regionfs.metadata.NameFilters;
import io.regionfs.proto.FileRights;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * What a node has cached of one inode. One thread at a time adds to it ({@link
 * GrantedInodes#fill}); others read it without a lock. When any part of the inode changes, the
 * whole object is dropped.
 */
final class CachedInode {
  /** Stands for an inode where a name is known not to exist. */
  static final InodeId NO_SUCH_NAME = new InodeId(0);

  /**
   * So many bytes of an xattr's value count as one unit of {@link #weight}. A cached name needs
   * about as much memory.
   */
  private static final int BYTES_PER_WEIGHT = 256;

  /** A program that walks a path, or looks for a few names, causes no listing. */
  static final int LEAST_MISSES = 4;

  /** Listing so many entries takes about as long as a call. */
  private static final int ENTRIES_PER_CALL = 32;

  /** A larger directory would be listed again and again, and evict everything else. */
  private static final int MOST_LISTED_AHEAD = 20_000;

  /** So many lookups take about as long as the largest page of a listing. */
  private static final int MISSES_PER_PAGE = 128;

  private static final FileRights OTHERS_WRITE =
      FileRights.newBuilder().setOthersWrite(true).build();

  private volatile @Nullable FileLease fileLease;

  /** The name under which it was found last. Its own lease covers that name. */
  private volatile @Nullable Place place;

  /** Only a listing has brought it, and no program has looked it up or opened it. */
  private volatile boolean unasked;

  private volatile @Nullable ByteString linkTarget;
  private volatile @Nullable List<ByteString> xattrNames;

  /** Values that came with a listing. Inodes with the same xattrs share the map. */
  private volatile Map<ByteString, Xattr> listedXattrs = Map.of();

  /** The regular files of the page that listed this file, in their order. They share the list. */
  private volatile List<InodeId> listedWith = List.of();

  private volatile @Nullable ConcurrentHashMap<ByteString, Xattr> xattrs;
  private volatile @Nullable ConcurrentHashMap<Name, InodeId> names;

  /**
   * The directory is empty or all pages of its listing are cached, so a name that is not in {@link
   * #names} does not exist.
   */
  private volatile boolean namesComplete;

  /** Has all names of this directory. */
  private volatile NameFilters.@Nullable Filter filter;

  /** Pages of the listing, by the cookie after which they start. */
  private volatile @Nullable ConcurrentHashMap<Long, DirectoryPage> pages;

  /** Those of the pages whose names are not in {@link #names}. */
  private volatile List<PackedPage> packed = List.of();

  /** Whether the inode was used since the eviction last looked at it. */
  private volatile boolean used;

  private int weight = 1;

  /** Lookups in this directory since its last listing that a listing would have saved. */
  private volatile int misses;

  /** The cookie after which the latest listing would go on; 0 before it, and at its end. */
  private volatile long listedTo;

  /** Whether lookups have caused the listing of a subdirectory, and of a second one: 0 to 2. */
  private volatile int listedBelow;

  record Place(InodeId directory, Name name) {}

  /** An extended attribute; null: there is none of that name. */
  record Xattr(@Nullable ByteString value) {
    static final Xattr ABSENT = new Xattr(null);
  }

  @Nullable Attributes attributes() {
    FileLease known = fileLease;
    return known == null ? null : known.file();
  }

  @Nullable FileLease holding() {
    return fileLease;
  }

  @Nullable Place place() {
    return place;
  }

  void putPlace(Place found) {
    place = found;
  }

  boolean isUnasked() {
    return unasked;
  }

  /** The holding, for a program that uses the inode. */
  @Nullable FileLease asked() {
    unasked = false;
    return fileLease;
  }

  @Nullable ByteString linkTarget() {
    return linkTarget;
  }

  @Nullable List<ByteString> xattrNames() {
    return xattrNames;
  }

  @Nullable Xattr xattr(ByteString name) {
    List<ByteString> names = xattrNames;
    if (names != null && !names.contains(name)) {
      return Xattr.ABSENT;
    }
    Xattr listed = listedXattrs.get(name);
    if (listed != null) {
      return listed;
    }
    ConcurrentHashMap<ByteString, Xattr> known = xattrs;
    return known == null ? null : known.get(name);
  }

  /** {@link #NO_SUCH_NAME} if the name is known not to exist; null if nothing is known about it. */
  @Nullable InodeId child(Name name) {
    boolean complete = namesComplete;
    ConcurrentHashMap<Name, InodeId> known = names;
    InodeId child = known == null ? null : known.get(name);
    child = child != null ? child : packedChild(name);
    NameFilters.Filter all = filter;
    return child == null && (complete || (all != null && all.lacks(name))) ? NO_SUCH_NAME : child;
  }

  private @Nullable InodeId packedChild(Name name) {
    for (PackedPage page : packed) {
      int index = page.find(name);
      if (index != PackedPage.ABSENT) {
        return new InodeId(page.inode(index));
      }
    }
    return null;
  }

  private int knownNames() {
    ConcurrentHashMap<Name, InodeId> known = names;
    int count = known == null ? 0 : known.size();
    for (PackedPage page : packed) {
      count += page.size();
    }
    return count;
  }

  NameFilters.@Nullable Filter filter() {
    return filter;
  }

  void putFilter(NameFilters.Filter complete) {
    weight += filter == null ? complete.size() : 0;
    filter = complete;
  }

  @Nullable DirectoryPage page(long afterCookie) {
    ConcurrentHashMap<Long, DirectoryPage> known = pages;
    return known == null ? null : known.get(afterCookie);
  }

  List<InodeId> listedWith() {
    return listedWith;
  }

  void put(Attributes value, FileRights rights) {
    // A directory without permissions may be a cache's closed one, whose names are not known.
    if (value.type() == FileType.DIRECTORY && value.size() == 0 && value.mode() != 0) {
      namesComplete = true;
    }
    Attributes before = attributes();
    fileLease =
        FileLease.of(
            before == null ? value : withAccess(value, before.atime(), before.ctime()), rights);
  }

  /** A listing brings no lease on a file that this node writes. */
  void putListed(Attributes value) {
    if (fileLease == null) {
      unasked = true;
    }
    put(value, value.atHome() ? OTHERS_WRITE : FileRights.getDefaultInstance());
  }

  /** Takes a later access time; false if no attributes are cached. */
  boolean putAccessTime(Instant atime, Instant ctime) {
    FileLease before = fileLease;
    if (before != null) {
      fileLease = before.with(withAccess(before.file(), atime, ctime));
    }
    return before != null;
  }

  /**
   * Answers and notices arrive in any order. While the ctime stays the same, only reads move the
   * access time, and only forward.
   */
  private static Attributes withAccess(Attributes file, Instant atime, Instant ctime) {
    return ctime.equals(file.ctime()) && atime.isAfter(file.atime()) ? file.withAtime(atime) : file;
  }

  void putListedWith(List<InodeId> files) {
    listedWith = files;
  }

  void putListedXattrs(Map<ByteString, Xattr> values) {
    weight += weight(values) - weight(listedXattrs);
    listedXattrs = values;
  }

  private static int weight(Map<ByteString, Xattr> values) {
    int sum = 0;
    for (Xattr value : values.values()) {
      sum += weight(value);
    }
    return sum;
  }

  void putLinkTarget(ByteString value) {
    weight += linkTarget == null ? value.size() / BYTES_PER_WEIGHT : 0;
    linkTarget = value;
  }

  void putXattrNames(List<ByteString> value) {
    weight += xattrNames == null ? value.size() : 0;
    xattrNames = value;
  }

  void putXattr(ByteString name, Xattr value) {
    ConcurrentHashMap<ByteString, Xattr> known = xattrs;
    if (known == null) {
      known = new ConcurrentHashMap<>(4);
      xattrs = known;
    }
    weight += known.put(name, value) == null ? weight(value) : 0;
  }

  private static int weight(Xattr xattr) {
    return 1 + (xattr.value == null ? 0 : xattr.value.size() / BYTES_PER_WEIGHT);
  }

  void putChild(Name name, InodeId inode) {
    ConcurrentHashMap<Name, InodeId> known = names;
    if (known == null) {
      known = new ConcurrentHashMap<>(4);
      names = known;
    }
    weight += known.put(name, inode) == null ? 1 : 0;
  }

  void putPage(long afterCookie, DirectoryPage page) {
    ConcurrentHashMap<Long, DirectoryPage> known = pages;
    if (known == null) {
      known = new ConcurrentHashMap<>(4);
      pages = known;
    }
    DirectoryPage before = known.put(afterCookie, page);
    weight += weight(page) - (before == null ? 0 : weight(before));
    onListed(page);
    if (!(page.entries() instanceof PackedPage)) {
      putChildren(page, 0);
    }
    if (before != null && before.entries() instanceof PackedPage) {
      putChildren(before, page.entries().size()); // the new page may end sooner
    }
    packed =
        known.values().stream()
            .map(DirectoryPage::entries)
            .filter(PackedPage.class::isInstance)
            .map(PackedPage.class::cast)
            .toList();
    if (page.last()) {
      namesComplete = namesComplete || isChain(known);
    }
  }

  private void putChildren(DirectoryPage page, int first) {
    for (int i = first; i < page.entries().size(); i++) {
      Metadata.Entry entry = page.entries().get(i);
      putChild(entry.name(), entry.inode());
    }
  }

  private static int weight(DirectoryPage page) {
    return page.entries() instanceof PackedPage entries
        ? (int) (entries.heapBytes() / BYTES_PER_WEIGHT)
        : page.entries().size();
  }

  void onListed(DirectoryPage page) {
    misses = 0;
    listedTo = page.goesOnAfter();
  }

  /**
   * Of a directory that is too large to be listed again, lookups earn the leases of each further
   * page once. Returns the cookie of the page that is due, or 0.
   */
  long pageWorthLeasing() {
    return knownNames() >= MOST_LISTED_AHEAD && misses >= MISSES_PER_PAGE ? listedTo : 0;
  }

  /** Counts a lookup that the service had to answer. */
  @SuppressWarnings("NonAtomicVolatileUpdate") // one thread at a time adds
  void missed() {
    misses++;
  }

  /**
   * Whether lookups have cost about as much as a listing does. So a program that visits the files
   * without listing them, as git does, or after they have all changed, does not pay for each. Fewer
   * lookups suffice if the directories beside this one were worth it.
   *
   * @param crowded whether leases are evicted. Most of those that a listing brings may then end
   *     unused.
   */
  boolean isWorthListing(@Nullable CachedInode parent, boolean crowded) {
    int least = parent == null || pages != null ? LEAST_MISSES : LEAST_MISSES >> parent.listedBelow;
    int known = knownNames();
    return known < MOST_LISTED_AHEAD
        && misses >= Math.max(least, known / (crowded && namesComplete ? 2 : ENTRIES_PER_CALL));
  }

  /** For any thread. A lost update costs a few calls. */
  void onListedBelow() {
    listedBelow = listedBelow == 0 ? 1 : 2;
  }

  /** Whether the pages cover the listing from the start to the end, without a gap. */
  private static boolean isChain(ConcurrentHashMap<Long, DirectoryPage> pages) {
    DirectoryPage page = pages.get(0L);
    while (page != null && page.goesOnAfter() != 0) {
      page = pages.get(page.goesOnAfter());
    }
    return page != null && page.last();
  }

  /** The size of this object, in cached names, listed entries and xattrs. */
  int weight() {
    return weight;
  }

  void use() {
    if (!used) {
      used = true;
    }
  }

  /** Whether the inode was used since the last call of this method. */
  boolean wasUsed() {
    boolean was = used;
    used = false;
    return was;
  }
}
