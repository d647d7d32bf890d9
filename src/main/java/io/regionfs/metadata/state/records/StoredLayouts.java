package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.metadata.FileLayouts;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.SetXattr;
import io.regionfs.proto.SnapshotInode;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * How layouts appear in snapshots and fingerprints.
 *
 * <p>Releases without layouts kept backups and stripes as text in two hidden extended attributes. A
 * layout of version 0 is still recorded and summed in that form. So old snapshots keep their
 * fingerprint, and old and new replicas agree and exchange snapshots during an upgrade.
 */
public final class StoredLayouts {
  /** The numbers of the backups in sync, separated by commas. */
  private static final ByteString COPIES = ByteString.copyFromUtf8("regionfs.copies");

  /** The length of a stripe, then the numbers of the hosts. */
  private static final ByteString STRIPES = ByteString.copyFromUtf8("regionfs.stripes");

  private StoredLayouts() {}

  /** Whether an old release has hidden attributes for this layout. */
  static boolean isInXattrs(Layout layout) {
    return layout.version() == 0 && (layout.isStriped() || layout.part(0).hasBackups());
  }

  /** The inode's extended attributes as they are recorded; null if there are none. */
  static @Nullable Xattrs xattrs(Inode inode) {
    Layout layout = inode.layout();
    if (!isInXattrs(layout)) {
      return inode.xattrs;
    }
    Xattrs all = inode.xattrs == null ? Xattrs.NONE : inode.xattrs;
    if (layout.part(0).hasBackups()) {
      all = with(all, COPIES, text(layout.part(0).inSync()));
    }
    return layout.isStriped()
        ? with(all, STRIPES, layout.stripeBytes() + "," + text(layout.primaries()))
        : all;
  }

  /** What the hidden attributes take of the room for an inode's extended attributes. */
  public static int hiddenBytes(Inode inode) {
    Xattrs all = xattrs(inode);
    return all == null
        ? 0
        : all.totalBytes() - (inode.xattrs == null ? 0 : inode.xattrs.totalBytes());
  }

  private static Xattrs with(Xattrs xattrs, ByteString name, String value) {
    return xattrs.with(name, ByteString.copyFromUtf8(value), 0, Integer.MAX_VALUE);
  }

  private static String text(List<NodeId> hosts) {
    return hosts.stream().map(NodeId::toString).collect(Collectors.joining(","));
  }

  /** Adds what {@link #xattrs} and the home do not say. */
  static void addTo(Fingerprint print, Layout layout) {
    if (layout.version() == 0) {
      return;
    }
    print.add(layout.version()).add(layout.stripeBytes());
    for (ReplicaSet part : layout.parts()) {
      print.add(part.start()).add(part.primary().value()).add(part.inSync().size());
      part.inSync().forEach(host -> print.add(host.value()));
      print.add(part.syncing().size());
      part.syncing().forEach(host -> print.add(host.value()));
    }
  }

  /** The recorded extended attributes without the hidden ones. */
  public static Xattrs xattrs(SnapshotInode record) {
    return Xattrs.of(
        record.getXattrsList().stream()
            .filter(one -> !one.getName().equals(COPIES) && !one.getName().equals(STRIPES))
            .toList());
  }

  /**
   * @param wanted the inode's {@link PlacementXattrs#wanted}
   */
  public static Layout layout(SnapshotInode record, int wanted) {
    if (record.hasLayout()) {
      return ProtoConversions.layout(record.getLayout());
    }
    List<String> stripes = fields(record, STRIPES);
    return FileLayouts.unversioned(
        record.getHome(),
        fields(record, COPIES).stream().map(Integer::valueOf).toList(),
        stripes.isEmpty() ? 0 : Long.parseLong(stripes.get(0)),
        stripes.stream().skip(1).map(Integer::valueOf).toList(),
        wanted);
  }

  private static List<String> fields(SnapshotInode record, ByteString name) {
    for (SetXattr xattr : record.getXattrsList()) {
      if (xattr.getName().equals(name)) {
        return Arrays.asList(xattr.getValue().toStringUtf8().split(",", -1));
      }
    }
    return List.of();
  }
}
