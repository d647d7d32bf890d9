package io.regionfs.metadata.client;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.ExportingProcess;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.RegionStat;
import io.regionfs.metadata.Metadata.Closing;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.ChangeLayout;
import io.regionfs.proto.Close;
import io.regionfs.proto.CloseFiles;
import io.regionfs.proto.CopiedBytes;
import io.regionfs.proto.CopyUp;
import io.regionfs.proto.Dropped;
import io.regionfs.proto.ExportFile;
import io.regionfs.proto.Link;
import io.regionfs.proto.Open;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Remove;
import io.regionfs.proto.RemoveXattr;
import io.regionfs.proto.Rename;
import io.regionfs.proto.RequestAllowance;
import io.regionfs.proto.SetXattr;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Builds the messages for operations. */
final class Operations {
  private Operations() {}

  static Operation.Builder link(InodeId inode, InodeId parent, Name name) {
    Link.Builder link =
        Link.newBuilder()
            .setInode(inode.value())
            .setParent(parent.value())
            .setName(ProtoConversions.bytes(name));
    return Operation.newBuilder().setLink(link);
  }

  static Operation.Builder remove(InodeId parent, Name name, boolean directory) {
    Remove.Builder remove =
        Remove.newBuilder()
            .setParent(parent.value())
            .setName(ProtoConversions.bytes(name))
            .setDirectory(directory);
    return Operation.newBuilder().setRemove(remove);
  }

  static Operation.Builder rename(
      InodeId oldParent, Name oldName, InodeId newParent, Name newName, int flags) {
    Rename.Builder rename =
        Rename.newBuilder()
            .setOldParent(oldParent.value())
            .setOldName(ProtoConversions.bytes(oldName))
            .setNewParent(newParent.value())
            .setNewName(ProtoConversions.bytes(newName))
            .setFlags(flags);
    return Operation.newBuilder().setRename(rename);
  }

  static Operation.Builder setAttributes(InodeId inode, AttributeChange change) {
    return Operation.newBuilder().setSetAttributes(ProtoConversions.setAttributes(inode, change));
  }

  static Operation.Builder open(InodeId inode, NodeId node, boolean write, long mapper) {
    Open.Builder open =
        Open.newBuilder().setInode(inode.value()).setWrite(write).setNode(node.value());
    return Operation.newBuilder().setOpen(open.setMapper(mapper));
  }

  /**
   * @param stat null: the service keeps the values that were committed last
   */
  static Operation.Builder closeWrite(InodeId inode, NodeId node, @Nullable RegionStat stat) {
    return Operation.newBuilder().setClose(message(inode, node, stat).setWrite(true));
  }

  /**
   * @param stat null: the service keeps the values that were committed last
   */
  static Operation.Builder close(InodeId inode, NodeId node, @Nullable RegionStat stat) {
    return Operation.newBuilder().setClose(message(inode, node, stat));
  }

  static Operation.Builder closeFiles(List<Closing> closings, NodeId node) {
    CloseFiles.Builder files = CloseFiles.newBuilder();
    for (Closing closing : closings) {
      Close.Builder close = message(closing.inode(), node, closing.stat());
      if (closing.mtimeBefore() != null) {
        close.setMtimeBefore(ProtoConversions.time(closing.mtimeBefore()));
      }
      files.addCloses(close);
    }
    return Operation.newBuilder().setCloseFiles(files);
  }

  private static Close.Builder message(InodeId inode, NodeId node, @Nullable RegionStat stat) {
    Close.Builder close = Close.newBuilder().setInode(inode.value()).setNode(node.value());
    if (stat != null) {
      close.setSettled(ProtoConversions.settle(inode, stat));
    }

    return close;
  }

  static Operation.Builder setXattr(InodeId inode, byte[] name, byte[] value, int flags) {
    SetXattr.Builder set =
        SetXattr.newBuilder()
            .setInode(inode.value())
            .setName(ByteString.copyFrom(name))
            .setValue(ByteString.copyFrom(value))
            .setFlags(flags)
            .setLarge(true);
    return Operation.newBuilder().setSetXattr(set);
  }

  static Operation.Builder removeXattr(InodeId inode, byte[] name) {
    RemoveXattr.Builder remove =
        RemoveXattr.newBuilder().setInode(inode.value()).setName(ByteString.copyFrom(name));
    return Operation.newBuilder().setRemoveXattr(remove);
  }

  static Operation.Builder exportFile(InodeId inode, @Nullable ExportingProcess exporter) {
    ExportFile.Builder export = ExportFile.newBuilder().setInode(inode.value());
    if (exporter != null) {
      export.setExporter(ProtoConversions.exporter(exporter));
    }
    return Operation.newBuilder().setExportFile(export);
  }

  static Operation.Builder endExport(InodeId inode) {
    return Operation.newBuilder().setEndExport(inode.value());
  }

  static Operation.Builder requestAllowance(InodeId inode, long held, long least, long most) {
    return Operation.newBuilder()
        .setRequestAllowance(
            RequestAllowance.newBuilder()
                .setInode(inode.value())
                .setHeld(held)
                .setLeast(least)
                .setMost(most));
  }

  /** Reports that the node has freed the memory of these dead inodes. */
  static Operation.Builder dropped(List<InodeId> inodes, NodeId node) {
    Dropped.Builder dropped = Dropped.newBuilder().setNode(node.value());
    inodes.forEach(inode -> dropped.addInodes(inode.value()));
    return Operation.newBuilder().setDropped(dropped);
  }

  static Operation.Builder copyUp(InodeId file, CopiedBytes.Builder bytes) {
    return Operation.newBuilder()
        .setCopyUp(CopyUp.newBuilder().setOriginal(file.value()).setBytes(bytes));
  }

  static Operation.Builder changeLayout(InodeId file, Layout next, NodeId by, boolean lost) {
    return Operation.newBuilder()
        .setChangeLayout(
            ChangeLayout.newBuilder()
                .setInode(file.value())
                .setLayout(ProtoConversions.layout(next))
                .setNode(by.value())
                .setLost(lost));
  }
}
