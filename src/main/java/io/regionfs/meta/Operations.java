package io.regionfs.meta;

import com.google.protobuf.ByteString;
import io.regionfs.meta.Metadata.Closing;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.Exporter;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.Name;
import io.regionfs.model.NodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.proto.ChangeLayout;
import io.regionfs.proto.Close;
import io.regionfs.proto.CloseFiles;
import io.regionfs.proto.Create;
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

  static Operation.Builder create(NewInode inode) {
    return Operation.newBuilder().setCreate(message(inode));
  }

  /** Creates the inode and opens it for the node, in one step. */
  static Operation.Builder createOpen(NewInode inode, NodeId node) {
    Create.Builder create = message(inode);
    create.setOpenForWrite(inode.openForWrite()).setOpenBy(node.value());
    return Operation.newBuilder().setCreate(create);
  }

  private static Create.Builder message(NewInode inode) {
    Create.Builder create = Create.newBuilder();
    if (inode.exporter() != null) {
      create.setExporter(Messages.exporter(inode.exporter()));
    }
    if (inode.parentHome() != null) {
      create
          .setParentHome(ByteString.copyFromUtf8(inode.parentHome()))
          .setParentStripe(ByteString.copyFromUtf8(inode.parentStripe()));
    }
    if (inode.layout().hasSeveralParts() || inode.layout().part(0).hasBackups()) {
      create.setLayout(Messages.layout(inode.layout()));
    }
    if (inode.name() == null) {
      create.setUnnamed(true).setLinkable(inode.linkable());
    } else {
      create.setName(Messages.bytes(inode.name()));
    }
    return create
        .setParent(inode.parent().value())
        .setType(Messages.type(inode.type()))
        .setMode(inode.mode())
        .setUmask(inode.umask())
        .setUid(inode.uid())
        .setGid(inode.gid())
        .setTarget(inode.target())
        .setHome(inode.home().value())
        .setDevice(inode.device())
        .setReplicas(inode.replicas() > 1 ? inode.replicas() : 0);
  }

  static Operation.Builder link(InodeId inode, InodeId parent, Name name) {
    Link.Builder link =
        Link.newBuilder()
            .setInode(inode.value())
            .setParent(parent.value())
            .setName(Messages.bytes(name));
    return Operation.newBuilder().setLink(link);
  }

  static Operation.Builder remove(InodeId parent, Name name, boolean directory) {
    Remove.Builder remove =
        Remove.newBuilder()
            .setParent(parent.value())
            .setName(Messages.bytes(name))
            .setDirectory(directory);
    return Operation.newBuilder().setRemove(remove);
  }

  static Operation.Builder rename(
      InodeId oldParent, Name oldName, InodeId newParent, Name newName, int flags) {
    Rename.Builder rename =
        Rename.newBuilder()
            .setOldParent(oldParent.value())
            .setOldName(Messages.bytes(oldName))
            .setNewParent(newParent.value())
            .setNewName(Messages.bytes(newName))
            .setFlags(flags);
    return Operation.newBuilder().setRename(rename);
  }

  static Operation.Builder setAttributes(InodeId inode, AttributeChange change) {
    return Operation.newBuilder().setSetAttributes(Messages.setAttributes(inode, change));
  }

  static Operation.Builder open(InodeId inode, NodeId node, boolean write) {
    Open.Builder open =
        Open.newBuilder().setInode(inode.value()).setWrite(write).setNode(node.value());
    return Operation.newBuilder().setOpen(open);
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
        close.setMtimeBefore(Messages.time(closing.mtimeBefore()));
      }
      files.addCloses(close);
    }
    return Operation.newBuilder().setCloseFiles(files);
  }

  private static Close.Builder message(InodeId inode, NodeId node, @Nullable RegionStat stat) {
    Close.Builder close = Close.newBuilder().setInode(inode.value()).setNode(node.value());
    if (stat != null) {
      close.setSettled(Messages.settle(inode, stat));
    }

    return close;
  }

  static Operation.Builder settle(InodeId inode, RegionStat stat) {
    return Operation.newBuilder().setSettle(Messages.settle(inode, stat));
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

  static Operation.Builder exportFile(InodeId inode, @Nullable Exporter exporter) {
    ExportFile.Builder export = ExportFile.newBuilder().setInode(inode.value());
    if (exporter != null) {
      export.setExporter(Messages.exporter(exporter));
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

  static Operation.Builder changeLayout(InodeId file, Layout next, NodeId by, boolean lost) {
    return Operation.newBuilder()
        .setChangeLayout(
            ChangeLayout.newBuilder()
                .setInode(file.value())
                .setLayout(Messages.layout(next))
                .setNode(by.value())
                .setLost(lost));
  }
}
