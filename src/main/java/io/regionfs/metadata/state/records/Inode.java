package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Block;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.LossMark;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.Relatime;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.OriginRecord;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.Settle;
import io.regionfs.proto.SnapshotInode;
import org.jspecify.annotations.Nullable;

/**
 * The attributes of one inode. There are millions of these objects, so every field counts. Times
 * are nanoseconds since 1970. Only commands change an inode, under the lock of the {@link
 * io.regionfs.metadata.state.MetaReplicaState} and after {@link MutationListener#before}.
 */
public class Inode {
  /** The extended attribute with the capabilities(7) that a program gets from its file. */
  public static final ByteString CAPABILITY = ByteString.copyFromUtf8("security.capability");

  private static final int MODE_BITS = 07777;
  private static final int TYPE_SHIFT = 12;
  private static final int TYPE_BITS = 3;
  private static final int AT_HOME = 1 << 14;
  private static final int TOUCHED = 1 << 15;
  private static final int GONE = 1 << 16;

  /**
   * The position of the highest of the type's three bits. The lower two are at {@link #TYPE_SHIFT},
   * where they were when the type had only two bits.
   */
  private static final int HIGH_TYPE_SHIFT = 17;

  private static final int LINKABLE = 1 << 18;

  public final long id;

  /** Shared with other inodes: see {@link LayoutTable}. */
  private Layout layout;

  public int uid;
  public int gid;
  public int links;
  private int bits;
  private long size;
  private long allocatedBytes;
  private long atime;
  private long mtime;
  private long ctime;
  private long btime;

  /** Changes at the end of each write session. 0: only older releases have written the file. */
  private long dataVersion;

  /** The nearest directory above it that has a quota; 0: none. See {@link Quotas}. */
  public long quota;

  /** Null while no node has it open. */
  public @Nullable Opens opens;

  /** Null while the inode has no extended attributes. */
  public @Nullable Xattrs xattrs;

  /**
   * The latest name and its directory, which {@link Inodes} derives. Null if that name was removed,
   * although the inode may have others.
   */
  public @Nullable Entry name;

  public @Nullable Directory namedIn;

  public Inode(long id, Create create, int gid, int mode, long now) {
    this.id = id;
    this.layout =
        create.getType() == FileType.FILE_TYPE_FILE
            ? Layout.plain(new NodeId(create.getHome()))
            : Layout.NONE;
    this.bits = (mode & MODE_BITS) | typeBits(create.getType().getNumber());
    this.uid = create.getUid();
    this.gid = gid;
    this.links = isDirectory() ? 2 : 1;
    this.btime = now;
    this.atime = now;
    this.mtime = now;
    this.ctime = now;
  }

  public Inode(SnapshotInode record) {
    id = record.getId();
    layout = Layout.NONE; // InodeRecords restores it with the extended attributes
    bits = (record.getMode() & MODE_BITS) | typeBits(record.getTypeValue());
    setAtHome(record.getAtHome());
    setLinkable(record.getLinkable());
    uid = record.getUid();
    gid = record.getGid();
    links = record.getLinks();
    size = record.getSize();
    allocatedBytes = record.getAllocatedBytes();
    atime = record.getAtime();
    mtime = record.getMtime();
    ctime = record.getCtime();
    btime = record.getBtime();
    dataVersion = record.getDataVersion();
    quota = record.getQuota();
    if (record.getOpensCount() > 0) {
      opens = new Opens(record.getOpensList(), record.getShared());
    }
  }

  private static int typeBits(int type) {
    return ((type & TYPE_BITS) << TYPE_SHIFT) | ((type >> 2) << HIGH_TYPE_SHIFT);
  }

  public final FileType type() {
    int high = (bits >> HIGH_TYPE_SHIFT) & 1;
    return FileType.forNumber(((bits >> TYPE_SHIFT) & TYPE_BITS) | (high << 2));
  }

  /** Where the bytes of a file are; {@link Layout#NONE} for other types. */
  public final Layout layout() {
    return layout;
  }

  /** Only for {@link Inodes}, which counts the inodes of each layout. */
  final void setLayout(Layout shared) {
    layout = shared;
  }

  /** The number of the node that has the size of a file; 0 for other types. */
  public final int home() {
    return layout.home().value();
  }

  public final int mode() {
    return bits & MODE_BITS;
  }

  public final void setMode(int mode) {
    bits = (bits & ~MODE_BITS) | (mode & MODE_BITS);
  }

  public final boolean isDirectory() {
    return type() == FileType.FILE_TYPE_DIRECTORY;
  }

  /**
   * Whether only the home knows the current size, modification time and memory. The values here are
   * then the last ones that the home reported.
   */
  public final boolean isAtHome() {
    return (bits & AT_HOME) != 0;
  }

  public final void setAtHome(boolean atHome) {
    set(AT_HOME, atHome);
  }

  /** Whether the inode has never had a name and may get one (O_TMPFILE without O_EXCL). */
  public final boolean isLinkable() {
    return (bits & LINKABLE) != 0;
  }

  public final void setLinkable(boolean linkable) {
    set(LINKABLE, linkable);
  }

  private void set(int bit, boolean on) {
    bits = on ? bits | bit : bits & ~bit;
  }

  /**
   * Whether the present command may have changed the inode. This is a bit here so that checking it
   * is fast.
   */
  final boolean isTouched() {
    return (bits & TOUCHED) != 0;
  }

  final void setTouched(boolean touched) {
    set(TOUCHED, touched);
  }

  /** Whether the inode was removed from the table. */
  final boolean isGone() {
    return (bits & GONE) != 0;
  }

  final void setGone() {
    set(GONE, true);
  }

  /** Whether the inode has no name and is not open, so that it can be removed. */
  public final boolean isDead() {
    return links == 0 && opens == null;
  }

  /** The target of a symlink; empty for other types. */
  public ByteString target() {
    return ByteString.EMPTY;
  }

  /** The numbers of a device; 0 for other types. */
  int device() {
    return 0;
  }

  /** The change time in nanoseconds since 1970. */
  public final long ctime() {
    return ctime;
  }

  public final long atime() {
    return atime;
  }

  /** Whether it is a file whose bytes never change: it has a seal or an origin. */
  public final boolean isSealedFile() {
    return type() == FileType.FILE_TYPE_FILE
        && (CachedInodes.isCached(this) || Seals.isSealed(this));
  }

  public final long mtime() {
    return mtime;
  }

  /** The birth time; in a cache, the change time at the origin. */
  public final long btime() {
    return btime;
  }

  /** When the file was made or last written. Too early if a program has set its time back. */
  public final long writtenAt() {
    return Math.max(btime, Math.min(mtime, ctime));
  }

  /** When the file was last written or read, as far as its times show it. */
  public final long usedAt(long now) {
    long written = mtime < btime ? ctime : writtenAt(); // as cp -p leaves it
    return Math.min(now, Math.max(written, atime <= now ? atime : 0));
  }

  /** The memory that the home uses for the file, as it reported last. */
  public final long allocatedBytes() {
    return allocatedBytes;
  }

  /** The value for st_size. */
  public long shownSize() {
    return size;
  }

  /** What decides who may use the inode. */
  public final InodePermissions protection() {
    return new InodePermissions(
        new InodeId(id), ProtoConversions.type(type()), mode(), uid, gid, this::accessAcl);
  }

  private byte[] accessAcl() {
    ByteString acl = xattrs == null ? null : xattrs.get(Acl.ACCESS);
    return acl == null ? new byte[0] : acl.toByteArray();
  }

  public final Attributes attributes() {
    boolean isCached = CachedInodes.isCached(this);
    boolean hasOrigin = isCached && type() == FileType.FILE_TYPE_FILE;
    OriginRecord place = isCached ? CachedInodes.placeOf(this) : OriginRecord.getDefaultInstance();
    Attributes.Builder message =
        Attributes.newBuilder()
            .setInode(id)
            .setType(type())
            .setMode(mode())
            .setUid(uid)
            .setGid(gid)
            .setLinks(links)
            .setSize(shownSize())
            .setAllocatedBytes(
                hasOrigin
                    ? (size - place.getHoleBytes() + Block.BYTES - 1) & -Block.BYTES
                    : allocatedBytes)
            .setAtime(ProtoConversions.time(atime))
            .setMtime(ProtoConversions.time(mtime))
            .setCtime(ProtoConversions.time(ctime))
            .setBtime(ProtoConversions.time(btime))
            .setHome(home())
            .setAtHome(isAtHome())
            .setDataVersion(dataVersion)
            .setCapability(hasCapability())
            .setLacksStores(lacksStores())
            .setNoXattrs((xattrs == null || xattrs.isEmpty()) && !StoredLayouts.isInXattrs(layout))
            .setDevice(device())
            .setSealed(hasOrigin || Seals.isSealed(this))
            .setFirstVersion(isCached ? place.getFirstVersion() : CachedInodes.shownNumberOf(this))
            .setIdentity(place.getIdentity())
            .setShowsOriginTime(place.getShowsOriginTime())
            .setSealPending(Seals.isPending(this))
            .setWritesBehind(!isDirectory() && PlacementXattrs.writesBehind(this))
            .setWordBytes(isDirectory() ? 0 : PlacementXattrs.wordBytes(this))
            .setReplicas(isDirectory() ? 0 : PlacementXattrs.wanted(this));
    if (layout.part(0).hasBackups()) {
      message.addAllCopies(ProtoConversions.numbers(layout.part(0).inSync()));
    }
    if (layout.isStriped()) {
      message
          .setStripeBytes(layout.stripeBytes())
          .addAllStripeHosts(ProtoConversions.numbers(layout.primaries()));
    }
    if (layout.version() > 0) {
      message.setLayout(ProtoConversions.layout(layout));
    }
    return message.build();
  }

  /** Whether the file has a mark that {@linkplain LossMark#blocksFile blocks} it. */
  public final boolean lacksStores() {
    ByteString mark = xattrs == null ? null : xattrs.get(Inodes.LOST_STORES);
    return mark != null && new LossMark(mark.toStringUtf8()).blocksFile();
  }

  public final boolean hasCapability() {
    return xattrs != null && xattrs.get(CAPABILITY) != null;
  }

  /**
   * Whether running this file gives a program privileges: by a set-user-id bit, a set-group-id bit
   * or a capability.
   */
  final boolean givesPrivileges() {
    return type() == FileType.FILE_TYPE_FILE
        && (hasCapability() || Kill.ALL_BY_STRANGER.applyTo(mode()) != mode());
  }

  /** Sets the owner and first times of the root of a new cluster. */
  public final void found(int owner, int group, CommandTime now) {
    uid = owner;
    gid = group;
    btime = now.nanos();
    atime = Math.max(atime, now.nanos());
    modified(now);
  }

  /** Takes what a change of names has made of this directory elsewhere. */
  public final void followNames(SnapshotInode record) {
    links = record.getLinks();
    mtime = record.getMtime();
    ctime = record.getCtime();
  }

  /** Takes the version that the origin of a cache has. */
  public final void followOrigin(CacheEntry origin) {
    size = origin.getSize();
    mtime = ProtoConversions.nanos(origin.getMtime());
    btime = ProtoConversions.nanos(origin.getCtime());
  }

  /** An origin's file gets bytes of its own. With fewer than it had, it counts as modified. */
  public final void takeCopy(long copiedSize, long allocated, CommandTime now) {
    mtime = copiedSize == size ? mtime : now.nanos();
    size = copiedSize;
    allocatedBytes = allocated;
    btime = now.nanos();
    changed(now);
    renewDataVersion(now);
  }

  /** Carries out chmod, chown and utimens, or several of them at once. */
  public final void change(SetAttributes change, CommandTime now) {
    if (change.hasMode()) {
      setMode(change.getMode());
    }
    if (change.getKillModeBits() && !isDirectory()) {
      setMode((change.getKillSetGroupId() ? Kill.ALL_BY_STRANGER : Kill.ALL).applyTo(mode()));
    }
    if (change.hasUid()) {
      uid = change.getUid();
    }
    if (change.hasGid()) {
      gid = change.getGid();
    }
    if (change.getAtimeNow()) {
      atime = now.nanos();
    } else if (change.hasAtime()) {
      atime = ProtoConversions.nanos(change.getAtime());
    }
    if (change.getMtimeNow()) {
      mtime = now.nanos();
    } else if (change.hasMtime()) {
      mtime = ProtoConversions.nanos(change.getMtime());
    }
    changed(now);
  }

  /**
   * Sets the modification time, because names were added to or removed from this directory or the
   * file's bytes changed.
   */
  public final void modified(CommandTime now) {
    mtime = now.nanos();
    changed(now);
  }

  /** Sets the change time. It never stays the same: The moves of old logs rely on that. */
  public final void changed(CommandTime now) {
    ctime = now.next(ctime);
  }

  /**
   * Takes the values that the home reported. A later change time that was set here stays. A change
   * time far in the future is not taken: the home may still have one that was replaced here, and
   * the file must not get it again.
   */
  public final void settle(Settle values, CommandTime now) {
    size = values.getSize();
    allocatedBytes = values.getAllocatedBytes();
    mtime = ProtoConversions.nanos(values.getMtime());
    ctime = now.limit(Math.max(ctime, ProtoConversions.nanos(values.getCtime())));
    renewDataVersion(now);
  }

  /**
   * A counter would repeat its values after a lost journal, or in another cluster. So the version
   * is a hash of the times at which it was renewed. Once a file has a version, all replicas know
   * versions, and commands of any revision renew it.
   */
  public final void renewDataVersion(CommandTime now) {
    if (hasDataVersion() || now.revision() >= CommandRevision.VERSIONS_DATA) {
      mixIntoDataVersion(now.nanos());
    }
  }

  /** The file may have had write sessions that are not in the log. */
  public final void distrustDataVersion() {
    assert hasDataVersion() : "inode " + id + " would get a version from an old log";
    mixIntoDataVersion(-1);
  }

  public final boolean hasDataVersion() {
    return dataVersion != 0;
  }

  private void mixIntoDataVersion(long value) {
    dataVersion = new Fingerprint().add(dataVersion).add(id).add(value).value() | 1;
  }

  /**
   * Takes the values that the home reported, unless their modification time is older than the one
   * here.
   */
  public final void settleIfLater(Settle values, CommandTime now) {
    if (ProtoConversions.nanos(values.getMtime()) >= mtime) {
      settle(values, now);
    }
  }

  /** Sets the access time after a read, if the relatime rules ask for it. */
  public final void readAt(long time) {
    if (Relatime.moves(time, atime, mtime, ctime)) {
      atime = time;
    }
  }

  /** A checksum of all that a lease on this inode covers, without the names in it. */
  final long visible() {
    Fingerprint print = new Fingerprint();
    addVisibleTo(print, atime);
    return print.add(opens == null ? 0 : opens.onlyWriter()).value();
  }

  /**
   * As {@link #visible}, for a sealed file under the name with this cookie. Reads do not change it.
   */
  public final long sealedPrint(long cookie) {
    Fingerprint print = new Fingerprint().add(cookie);
    addVisibleTo(print, 0);
    return print.value();
  }

  private void addVisibleTo(Fingerprint print, long accessTime) {
    print.add(id).add(bits & ~(TOUCHED | GONE)).add(target()).add(home());
    print.add(uid).add(gid).add(links).add(size).add(allocatedBytes);
    print.add(accessTime).add(mtime).add(ctime).add(btime);
    Xattrs stored = StoredLayouts.xattrs(this);
    if (stored != null) {
      print.add(stored.print());
    }
    StoredLayouts.addTo(print, layout);
    if (hasDataVersion()) {
      print.add(dataVersion);
    }
  }

  /** A checksum of the inode, without the names in it. */
  final long print() {
    Fingerprint print = new Fingerprint();
    addTo(print);
    return print.value();
  }

  void addTo(Fingerprint print) {
    addVisibleTo(print, atime);
    if (opens != null) {
      opens.addTo(print);
    }
    if (quota != 0) { // earlier versions did not know it
      print.add(quota);
    }
  }

  public SnapshotInode.Builder record() {
    SnapshotInode.Builder record =
        SnapshotInode.newBuilder()
            .setId(id)
            .setType(type())
            .setMode(mode())
            .setUid(uid)
            .setGid(gid)
            .setLinks(links)
            .setSize(size)
            .setAllocatedBytes(allocatedBytes)
            .setAtime(atime)
            .setMtime(mtime)
            .setCtime(ctime)
            .setBtime(btime)
            .setHome(home())
            .setAtHome(isAtHome())
            .setDataVersion(dataVersion)
            .setLinkable(isLinkable())
            .setQuota(quota);
    if (opens != null) {
      record.addAllOpens(opens.records()).setShared(opens.isShared());
      LoggedLocks locks = opens.locks();
      if (locks != null) {
        record.setLocks(locks.record(id));
      }
    }
    Xattrs stored = StoredLayouts.xattrs(this);
    if (stored != null) {
      record.addAllXattrs(stored.records());
    }
    if (layout.version() > 0) {
      record.setLayout(ProtoConversions.layout(layout));
    }
    return record;
  }
}
