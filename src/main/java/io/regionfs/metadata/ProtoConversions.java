package io.regionfs.metadata;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.ExportingProcess;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.model.Seal;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.base.model.UserNamespace;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.Caller;
import io.regionfs.proto.IdRange;
import io.regionfs.proto.LayoutRecord;
import io.regionfs.proto.NodeInfo;
import io.regionfs.proto.OriginRecord;
import io.regionfs.proto.PartRecord;
import io.regionfs.proto.SetAttributes;
import io.regionfs.proto.Settle;
import io.regionfs.proto.Time;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Converts between protobuf messages and values of the model. */
public final class ProtoConversions {
  private static final long SECOND = 1_000_000_000L;

  private ProtoConversions() {}

  public static Time time(Instant instant) {
    return Time.newBuilder()
        .setSeconds(instant.getEpochSecond())
        .setNanos(instant.getNano())
        .build();
  }

  /** From nanoseconds since 1970. */
  public static Time time(long nanos) {
    return Time.newBuilder()
        .setSeconds(Math.floorDiv(nanos, SECOND))
        .setNanos((int) Math.floorMod(nanos, SECOND))
        .build();
  }

  /** Parses a value of {@link Metadata#CACHE}. */
  private static CacheRecord cache(byte[] value) {
    try {
      return CacheRecord.parseFrom(value);
    } catch (InvalidProtocolBufferException e) {
      throw new FsException(Errno.EIO, "the record of a cache is damaged", e);
    }
  }

  /** The path of the origin in a value of {@link Metadata#CACHE}. */
  public static byte[] originOf(byte[] cache) {
    return cache(cache).getOriginBytes().toByteArray();
  }

  public static boolean isWritable(byte[] cache) {
    return cache(cache).getOptions().getWritable();
  }

  private static OriginRecord place(byte[] value) {
    try {
      return OriginRecord.parseFrom(value);
    } catch (InvalidProtocolBufferException e) {
      throw new FsException(Errno.EIO, "the origin of an inode is damaged", e);
    }
  }

  /** The cache's top directory in a value of {@link Metadata#ORIGIN}. */
  public static InodeId cacheOf(byte[] place) {
    return new InodeId(place(place).getCache());
  }

  /** Whether a value of {@link Metadata#ORIGIN} is that of a directory with unknown names. */
  public static boolean isClosed(byte[] place) {
    return place(place).getClosed();
  }

  /** The path from the origin in such a value. */
  public static byte[] pathAtOrigin(byte[] place) {
    return place(place).getPath().toByteArray();
  }

  public static Instant instant(Time time) {
    return Instant.ofEpochSecond(time.getSeconds(), time.getNanos());
  }

  /** Nanoseconds since 1970; a time outside the years 1677 to 2262 becomes the nearest inside. */
  public static long nanos(Time time) {
    long limit = Long.MAX_VALUE / SECOND - 1;
    long seconds = Math.max(-limit, Math.min(limit, time.getSeconds()));
    return seconds * SECOND + time.getNanos();
  }

  public static Attributes attributes(io.regionfs.proto.Attributes message) {
    return new Attributes(
        new Attributes.Identity(
            new InodeId(message.getInode()),
            type(message.getType()),
            message.getDevice(),
            message.getFirstVersion() != 0 ? message.getFirstVersion() : message.getInode(),
            instant(message.getBtime()),
            shownCtime(message)),
        new Attributes.Access(
            message.getMode(), message.getUid(), message.getGid(), message.getCapability()),
        message.getLinks(),
        new RegionStat(
            message.getSize(),
            message.getAllocatedBytes(),
            instant(message.getMtime()),
            instant(message.getCtime())),
        instant(message.getAtime()),
        new Attributes.Storage(
            layout(message),
            message.getSealed() ? Seal.SEALED : message.getSealPending() ? Seal.PENDING : Seal.NONE,
            message.getAtHome(),
            message.getDataVersion(),
            Math.max(1, message.getWordBytes()),
            message.getLacksStores(),
            message.getWritesBehind()));
  }

  private static Attributes.ShownCtime shownCtime(io.regionfs.proto.Attributes message) {
    if (!message.getShowsOriginTime()) {
      return Attributes.ShownCtime.OWN;
    }
    return message.getSealed() && message.getIdentity() == 0
        ? Attributes.ShownCtime.MTIME
        : Attributes.ShownCtime.OF_ORIGIN;
  }

  /** The layout of a file. One of version 0 travels in the fields that all releases know. */
  public static Layout layout(io.regionfs.proto.Attributes message) {
    return message.hasLayout()
        ? layout(message.getLayout())
        : FileLayouts.unversioned(
            message.getHome(),
            message.getCopiesList(),
            message.getStripeBytes(),
            message.getStripeHostsList(),
            message.getReplicas());
  }

  public static Layout layout(LayoutRecord message) {
    List<ReplicaSet> parts = new ArrayList<>(message.getPartsCount());
    for (PartRecord part : message.getPartsList()) {
      parts.add(
          new ReplicaSet(
              new NodeId(part.getPrimary()),
              nodes(part.getInSyncList()),
              nodes(part.getSyncingList()),
              Math.max(1, message.getWanted()),
              part.getStart()));
    }
    return new Layout(message.getVersion(), message.getStripeBytes(), parts);
  }

  public static LayoutRecord layout(Layout layout) {
    LayoutRecord.Builder message =
        LayoutRecord.newBuilder().setVersion(layout.version()).setStripeBytes(layout.stripeBytes());
    for (ReplicaSet part : layout.parts()) {
      message
          .setWanted(part.wanted())
          .addPartsBuilder()
          .setPrimary(part.primary().value())
          .addAllInSync(numbers(part.inSync()))
          .addAllSyncing(numbers(part.syncing()))
          .setStart(part.start());
    }
    return message.build();
  }

  public static List<NodeId> nodes(List<Integer> numbers) {
    return mapped(numbers, NodeId::new);
  }

  public static List<Integer> numbers(List<NodeId> nodes) {
    return mapped(nodes, NodeId::value);
  }

  /** Streams would slow down each stat of a file with a backup. */
  private static <A, B> List<B> mapped(List<A> list, Function<A, B> map) {
    return switch (list.size()) {
      case 0 -> List.of();
      case 1 -> List.of(map.apply(list.get(0)));
      case 2 -> List.of(map.apply(list.get(0)), map.apply(list.get(1)));
      default -> list.stream().map(map).toList();
    };
  }

  /** EPROTO for a type that this version does not know. */
  public static FileType type(io.regionfs.proto.FileType type) {
    return switch (type) {
      case FILE_TYPE_FILE -> FileType.FILE;
      case FILE_TYPE_DIRECTORY -> FileType.DIRECTORY;
      case FILE_TYPE_SYMLINK -> FileType.SYMLINK;
      case FILE_TYPE_FIFO -> FileType.FIFO;
      case FILE_TYPE_SOCKET -> FileType.SOCKET;
      case FILE_TYPE_CHARACTER_DEVICE -> FileType.CHARACTER_DEVICE;
      case FILE_TYPE_BLOCK_DEVICE -> FileType.BLOCK_DEVICE;
      default -> throw new FsException(Errno.EPROTO, "unknown type of inode");
    };
  }

  public static io.regionfs.proto.FileType type(FileType type) {
    return switch (type) {
      case FILE -> io.regionfs.proto.FileType.FILE_TYPE_FILE;
      case DIRECTORY -> io.regionfs.proto.FileType.FILE_TYPE_DIRECTORY;
      case SYMLINK -> io.regionfs.proto.FileType.FILE_TYPE_SYMLINK;
      case FIFO -> io.regionfs.proto.FileType.FILE_TYPE_FIFO;
      case SOCKET -> io.regionfs.proto.FileType.FILE_TYPE_SOCKET;
      case CHARACTER_DEVICE -> io.regionfs.proto.FileType.FILE_TYPE_CHARACTER_DEVICE;
      case BLOCK_DEVICE -> io.regionfs.proto.FileType.FILE_TYPE_BLOCK_DEVICE;
    };
  }

  public static ByteString bytes(Name name) {
    return ByteString.copyFrom(name.bytes());
  }

  public static Settle settle(InodeId inode, RegionStat stat) {
    return Settle.newBuilder()
        .setInode(inode.value())
        .setSize(stat.size())
        .setAllocatedBytes(stat.allocatedBytes())
        .setMtime(time(stat.mtime()))
        .setCtime(time(stat.ctime()))
        .build();
  }

  public static RegionStat regionStat(Settle message) {
    return new RegionStat(
        message.getSize(),
        message.getAllocatedBytes(),
        instant(message.getMtime()),
        instant(message.getCtime()));
  }

  public static SetAttributes setAttributes(InodeId inode, AttributeChange change) {
    SetAttributes.Builder set = SetAttributes.newBuilder().setInode(inode.value());
    if (change.mode() != null) {
      set.setMode(change.mode());
    }
    if (change.uid() != null) {
      set.setUid(change.uid());
    }
    if (change.gid() != null) {
      set.setGid(change.gid());
    }
    AttributeChange.TimeChange atime = change.atime();
    if (atime != null) {
      if (atime.time() == null) {
        set.setAtimeNow(true);
      } else {
        set.setAtime(time(atime.time()));
      }
    }
    AttributeChange.TimeChange mtime = change.mtime();
    if (mtime != null) {
      if (mtime.time() == null) {
        set.setMtimeNow(true);
      } else {
        set.setMtime(time(mtime.time())).setMtimeIsNow(mtime.isNow());
      }
    }
    return set.setKillCapability(change.kill() != AttributeChange.Kill.NOTHING)
        .setKillModeBits(change.kill().compareTo(AttributeChange.Kill.ALL) >= 0)
        .setKillSetGroupId(change.kill() == AttributeChange.Kill.ALL_BY_STRANGER)
        .build();
  }

  /** What a message of {@link #setAttributes} changes, without the privileges that it removes. */
  public static AttributeChange change(SetAttributes set) {
    return new AttributeChange(
        set.hasMode() ? (Integer) set.getMode() : null,
        set.hasUid() ? (Integer) set.getUid() : null,
        set.hasGid() ? (Integer) set.getGid() : null,
        null,
        timeChange(set.getAtimeNow(), set.hasAtime() ? set.getAtime() : null, false),
        timeChange(set.getMtimeNow(), set.hasMtime() ? set.getMtime() : null, set.getMtimeIsNow()));
  }

  private static AttributeChange.@Nullable TimeChange timeChange(
      boolean now, @Nullable Time time, boolean isNow) {
    if (now) {
      return AttributeChange.TimeChange.NOW;
    }
    return time == null ? null : new AttributeChange.TimeChange(instant(time), isNow);
  }

  public static Caller caller(Credentials who) {
    UserNamespace namespace = who.namespace();
    boolean everywhere = namespace.equals(UserNamespace.FIRST);
    boolean nowhere = namespace.users().isEmpty();
    Caller.Builder caller =
        Caller.newBuilder()
            .setUid(who.uid())
            .setGid(who.gid())
            .setComplete(who.complete())
            .addAllGroups(who.groups())
            .setCapabilities(nowhere ? 0 : who.capabilities());
    if (!everywhere) {
      namespace.users().forEach(range -> caller.addUsers(range(range)));
      namespace.groups().forEach(range -> caller.addGroupsOfUsers(range(range)));
    }
    return caller.build();
  }

  private static IdRange range(UserNamespace.Range range) {
    return IdRange.newBuilder().setFirst(range.first()).setCount(range.count()).build();
  }

  public static Credentials credentials(Caller caller) {
    return new Credentials(
        caller.getUid(),
        caller.getGid(),
        Set.copyOf(caller.getGroupsList()),
        caller.getCapabilities(),
        caller.getUsersCount() == 0
            ? UserNamespace.FIRST
            : new UserNamespace(
                ranges(caller.getUsersList()), ranges(caller.getGroupsOfUsersList())),
        caller.getComplete());
  }

  private static List<UserNamespace.Range> ranges(List<IdRange> ranges) {
    return ranges.stream()
        .map(range -> new UserNamespace.Range(range.getFirst(), range.getCount()))
        .toList();
  }

  public static Metadata.Removal removal(io.regionfs.proto.Removal message) {
    return message.getDeadInode() == 0
        ? Metadata.Removal.NOTHING
        : new Metadata.Removal(
            new InodeId(message.getDeadInode()),
            new NodeId(message.getHome()),
            message.getOtherPrimariesList().stream().map(NodeId::new).toList());
  }

  public static Metadata.DirectoryPage page(io.regionfs.proto.DirectoryPage message) {
    return new Metadata.DirectoryPage(
        message.getEntriesList().stream()
            .map(entry ->
                new Metadata.Entry(
                    Name.of(entry.getName().toByteArray()),
                    new InodeId(entry.getInode()),
                    type(entry.getType()),
                    entry.getCookie()))
            .toList(),
        message.getLast(),
        new InodeId(message.getParent()),
        message.getNextCookie() == 0 ? Long.MAX_VALUE : message.getNextCookie());
  }

  public static ClusterNode node(NodeInfo message) {
    return new ClusterNode(
        new NodeId(message.getNode()),
        message.getName(),
        address(message.getRpcAddress()),
        address(message.getDataAddress()),
        message.getAlive(),
        message.getCapacityBytes(),
        message.getUsedBytes(),
        message.getRegions(),
        message.getFabric(),
        message.getReadOnly(),
        message.getProgram(),
        message.getVersion(),
        message.getDrained());
  }

  /** From {@code IP:PORT}; EPROTO if the text is not an address. */
  public static InetSocketAddress address(String text) {
    int colon = text.lastIndexOf(':');
    try {
      int port = Integer.parseInt(text.substring(colon + 1));
      return new InetSocketAddress(
          InetAddress.getByName(text.substring(0, Math.max(colon, 0))), port);
    } catch (UnknownHostException | IllegalArgumentException e) {
      throw new FsException(Errno.EPROTO, "not an address: \"" + text + "\"", e);
    }
  }

  /** As {@link #address}; a replica may also be known by a name. */
  public static InetSocketAddress replicaAddress(String text) {
    return SocketAddressText.named(text).orElseGet(() -> address(text));
  }

  public static io.regionfs.proto.Exporter exporter(ExportingProcess exporter) {
    return io.regionfs.proto.Exporter.newBuilder()
        .setPid(exporter.pid())
        .setStart(exporter.start())
        .build();
  }

  public static Export export(io.regionfs.proto.Export export) {
    return new Export(
        new InodeId(export.getInode()),
        new NodeId(export.getHome()),
        new ExportingProcess(export.getExporter().getPid(), export.getExporter().getStart()),
        export.getEnded());
  }
}
