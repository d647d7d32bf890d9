package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NewNamesPage;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.inodes.EmptyFiles;
import io.regionfs.fs.inodes.UnreportedLosses;
import io.regionfs.fs.options.FsOptions;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.LastReportedException;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.ProtoConversions;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.function.Consumer;

/**
 * Extended attributes, xattr(7):
 *
 * <ul>
 *   <li>The metadata service keeps {@code user.}, {@code trusted.}, {@code security.} and POSIX
 *       ACLs. Other names below {@code system.} are not supported.
 *   <li>The node itself answers for names that begin with {@code regionfs.} or {@code
 *       user.regionfs.}. They are not listed.
 *   <li>Reading or setting {@code regionfs.refresh} brings the mappings of the file up to date.
 *   <li>Reading {@code regionfs.write_back} writes back the mappings of all files on all hosts.
 *   <li>Of an inode that is delegated to an absent host, only the names, and the values that path
 *       walks and {@code ls -l} need, are shown as last reported. The others give EIO, by which
 *       {@code save} and {@code persist} recognise a listing that may lack names.
 * </ul>
 */
public final class ExtendedAttributes {
  private static final List<String> STORED =
      List.of("user.", "trusted.", "security.", "system.posix_acl_");
  private static final List<String> FOR_PERMISSIONS = List.of("security.", "system.posix_acl_");
  private static final String USER = "user.";
  private static final String OWN = "regionfs.";
  private static final String FABRIC = "regionfs.fabric";
  private static final String HOME = Metadata.HOME;
  private static final String REPLICAS = Metadata.REPLICAS;
  private static final String STRIPE = Metadata.STRIPE;
  private static final String VERSION = "regionfs.version";
  private static final String HOSTS = "regionfs.hosts";
  private static final String DEPENDS_ON = "regionfs.depends_on";
  private static final String REFRESH = "regionfs.refresh";
  private static final String WRITE_BACK = "regionfs.write_back";
  private static final byte[] LOST_STORES = Metadata.LOST_STORES.getBytes(StandardCharsets.UTF_8);
  private static final String UNREPORTED_LOSSES = "regionfs.unreported_losses";
  private static final String LIFETIME = "regionfs.lifetime";
  private static final String EXPORTER = "regionfs.exporter";
  private static final byte[] CACHE = Metadata.CACHE.getBytes(StandardCharsets.UTF_8);
  private static final byte[] ORIGIN = Metadata.ORIGIN.getBytes(StandardCharsets.UTF_8);
  private static final String SELINUX = "security.selinux";

  private final Metadata metadata;
  private final NodeId self;
  private final FsOptions options;
  private final Consumer<InodeId> refresh;
  private final Runnable writeBack;
  private final ExportAttributes exports;
  private final HomeAttribute homes;
  private final ReplicasAttribute replicas;
  private final StripeAttribute stripes;
  private final EvictionAttributes eviction;
  private final SealAttribute seals;
  private final InheritedAttributes inherited;

  /**
   * @param refresh brings the mappings of a file up to date
   * @param writeBack writes back the mappings of all hosts
   */
  public ExtendedAttributes(
      Metadata metadata,
      NodeId self,
      FsOptions options,
      ExportAttributes exports,
      SealAttribute seals,
      HomeAttribute homes,
      InheritedAttributes inherited,
      Regions regions,
      EmptyFiles emptyFiles,
      Consumer<InodeId> refresh,
      Runnable writeBack) {
    this.writeBack = writeBack;
    this.exports = exports;
    this.seals = seals;
    this.homes = homes;
    this.inherited = inherited;
    this.replicas = new ReplicasAttribute(metadata, regions, emptyFiles);
    this.stripes = new StripeAttribute(metadata);
    this.eviction = new EvictionAttributes(metadata);
    this.refresh = refresh;
    this.metadata = metadata;
    this.self = self;
    this.options = options;
  }

  public byte[] get(InodeId inode, byte[] name) {
    String text = text(name);
    if (WritableCacheAttributes.isOne(text)) {
      return new WritableCacheAttributes(metadata).get(inode, text);
    }
    return switch (plain(text)) {
      case FABRIC -> fabric(inode).getBytes(StandardCharsets.UTF_8);
      case HOME -> homes.get(inode);
      case DEPENDS_ON -> homes.neededHosts(inode);
      case HOSTS -> homes.lenders();
      case VERSION -> version(inode).getBytes(StandardCharsets.UTF_8);
      case REPLICAS -> replicas.get(inode);
      case STRIPE -> stripes.get(inode);
      case Metadata.WORD, Metadata.WRITE_BEHIND -> inherited.get(inode, plain(text));
      case Metadata.EVICT, Metadata.TTL, Metadata.PINNED -> eviction.get(inode, plain(text));
      case Metadata.SEALED -> seals.get(inode);
      case Metadata.CACHE -> ProtoConversions.originOf(metadata.xattr(inode, CACHE));
      case Metadata.ORIGIN -> ProtoConversions.pathAtOrigin(metadata.xattr(inode, ORIGIN));
      case Metadata.WRITABLE_CACHE ->
          new byte[] {
            (byte) (ProtoConversions.isWritable(metadata.xattr(inode, CACHE)) ? '1' : '0')
          };
      case Metadata.INODE -> Long.toString(inode.value()).getBytes(StandardCharsets.UTF_8);
      case LIFETIME -> exports.lifetime(inode);
      case EXPORTER -> exports.exporter(inode);
      case REFRESH -> {
        refresh.accept(inode);
        yield new byte[0];
      }
      case WRITE_BACK -> {
        writeBack.run();
        yield new byte[0];
      }
      case Metadata.LOST_STORES -> lostStores(inode);
      case UNREPORTED_LOSSES -> new UnreportedLosses(metadata).describe();
      case SELINUX -> label(inode, name);
      default -> {
        requireStored(text);
        yield stored(inode, name);
      }
    };
  }

  private byte[] stored(InodeId inode, byte[] name) {
    try {
      return metadata.xattr(inode, name);
    } catch (LastReportedException e) {
      if (FOR_PERMISSIONS.stream().noneMatch(text(name)::startsWith)) {
        throw e;
      }
      return e.value();
    }
  }

  /** A file's mark. A directory has an empty one while any file of the cluster may be marked. */
  private byte[] lostStores(InodeId inode) {
    if (metadata.attributes(inode).type() != FileType.DIRECTORY) {
      return metadata.xattr(inode, LOST_STORES);
    }
    if (!metadata.mayHaveLostStores()) {
      throw new FsException(Errno.ENODATA, "no file has lost writes");
    }
    return new byte[0];
  }

  /** Empty during a write session, which lasts as long as any descriptor or mapping can write. */
  private String version(InodeId inode) {
    Attributes file = metadata.attributes(inode);
    if (file.atHome()) {
      return "";
    }
    if (file.storage().dataVersion() == 0) {
      throw new FsException(Errno.ENODATA, "the inode has no version");
    }
    return inode.value() + "-" + Long.toHexString(file.storage().dataVersion());
  }

  /**
   * The SELinux label. If there is none, the answer is EOPNOTSUPP, as on NFS, because {@code ls -l}
   * then does not ask for the label of each file.
   */
  private byte[] label(InodeId inode, byte[] name) {
    try {
      return stored(inode, name);
    } catch (FsException e) {
      throw e.errno() == Errno.ENODATA
          ? new FsException(Errno.EOPNOTSUPP, "the inode has no label", e)
          : e;
    }
  }

  public List<byte[]> names(InodeId inode) {
    List<byte[]> all;
    try {
      all = metadata.xattrNames(inode);
    } catch (LastReportedException e) {
      all = e.xattrNames();
    }
    return all.stream().filter(name -> !text(name).startsWith(OWN)).toList();
  }

  public void set(InodeId inode, byte[] name, byte[] value, int flags, Caller caller) {
    if (text(name).equals(NewNamesPage.HIDE_ATTRIBUTE)) {
      new WritableCacheAttributes(metadata).hide(inode, value, caller);
      return;
    }
    switch (plain(text(name))) {
      case REFRESH -> refresh.accept(inode);
      case LIFETIME -> exports.setLifetime(inode, value, caller);
      case HOME -> homes.set(inode, value, flags);
      case REPLICAS -> replicas.set(inode, value, flags);
      case STRIPE -> stripes.set(inode, value, flags);
      case Metadata.WORD -> inherited.setWordSize(inode, value, flags);
      case Metadata.WRITE_BEHIND -> inherited.setWriteBehind(inode, value, flags);
      case Metadata.EVICT, Metadata.TTL, Metadata.PINNED ->
          eviction.set(inode, plain(text(name)), value, flags, caller);
      case Metadata.SEALED -> seals.set(inode, value);
      default -> {
        requireChangeable(name);
        metadata.setXattr(inode, name, value, flags);
      }
    }
  }

  public void remove(InodeId inode, byte[] name) {
    switch (plain(text(name))) {
      case HOME -> homes.remove(inode);
      case REPLICAS -> replicas.remove(inode);
      case STRIPE -> stripes.remove(inode);
      case Metadata.WORD, Metadata.WRITE_BEHIND -> inherited.remove(inode, plain(text(name)));
      case Metadata.EVICT, Metadata.TTL, Metadata.PINNED ->
          eviction.remove(inode, plain(text(name)));
      case Metadata.SEALED -> seals.remove(inode);
      default -> {
        requireChangeable(name);
        metadata.removeXattr(inode, name);
      }
    }
  }

  /**
   * What carries a file's bytes between this host and the file's home. For other inodes, what this
   * host uses.
   */
  private String fabric(InodeId inode) {
    Attributes attributes = metadata.attributes(inode);
    if (attributes.type() != FileType.FILE || attributes.hasOrigin()) {
      return options.fabric();
    }
    if (attributes.home().equals(self)) {
      return "local; other hosts by " + options.fabric();
    }
    ClusterNode home = metadata.node(attributes.home());
    return options.fabric() + "; home " + home.name() + ": " + home.fabric();
  }

  private static void requireChangeable(byte[] name) {
    String text = text(name);
    if (isOwn(name)) {
      throw new FsException(Errno.EPERM, text + " cannot be changed");
    }
    requireStored(text);
  }

  private static void requireStored(String name) {
    if (STORED.stream().noneMatch(name::startsWith)) {
      throw new FsException(Errno.EOPNOTSUPP, "attribute " + name);
    }
  }

  /** Whether RegionFS gives the attribute its meaning, as it does for a seal or a placement. */
  public static boolean isOwn(byte[] name) {
    return plain(text(name)).startsWith(OWN);
  }

  private static String plain(String name) {
    return name.startsWith(USER + OWN) ? name.substring(USER.length()) : name;
  }

  private static String text(byte[] name) {
    return new String(name, StandardCharsets.UTF_8);
  }
}
