package io.regionfs.metadata;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.ExportingProcess;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.proto.Create;
import io.regionfs.proto.Operation;
import org.jspecify.annotations.Nullable;

/** Builds the command of {@link Metadata#create}. For one thread. */
public final class NewInode {
  private final Create.Builder create = Create.newBuilder();
  private boolean open;
  private @Nullable ExportingProcess exporter;

  /**
   * @param name null: the file has no name; it is open from the start and ends with its last close
   * @param owner gives the inode its user and group, and clears bits of its mode by the umask
   */
  public NewInode(InodeId parent, @Nullable Name name, FileType type, int mode, Caller owner) {
    create.setParent(parent.value()).setType(ProtoConversions.type(type)).setMode(mode);
    create.setUid(owner.uid()).setGid(owner.gid()).setUmask(owner.umask());
    create
        .setUnnamed(name == null)
        .setName(name == null ? ByteString.EMPTY : ProtoConversions.bytes(name));
  }

  /** Of a symlink. */
  public NewInode target(ByteString path) {
    create.setTarget(path);
    return this;
  }

  /** The numbers of a device, as in {@link io.regionfs.base.model.Attributes}. */
  public NewInode device(int numbers) {
    create.setDevice(numbers);
    return this;
  }

  /** The home of a file, whatever its directory asks for. */
  public NewInode home(NodeId node) {
    create.setHome(node.value());
    return this;
  }

  /**
   * The layout of a file, with the values of its directory's {@link Metadata#HOME} and {@link
   * Metadata#STRIPE} by which it was chosen. An absent attribute is empty.
   */
  public NewInode at(Layout chosen, String homeAttribute, String stripeAttribute) {
    create
        .clearLayout()
        .setParentHome(ByteString.copyFromUtf8(homeAttribute))
        .setParentStripe(ByteString.copyFromUtf8(stripeAttribute));
    if (chosen.hasSeveralParts() || chosen.part(0).hasBackups()) {
      create.setLayout(ProtoConversions.layout(chosen));
    }
    return home(chosen.home());
  }

  /** On how many hosts the file's bytes should be if its directory does not say that. */
  public NewInode copies(int count) {
    create.setReplicas(count > 1 ? count : 0);
    return this;
  }

  /** This node opens the file in the same step, as by {@link Metadata#open}. */
  public NewInode opened(boolean forWrite) {
    open = true;
    create.setOpenForWrite(forWrite);
    return this;
  }

  /** Whether {@link Metadata#link} may give an unnamed file its first name. */
  public NewInode linkable(boolean may) {
    create.setLinkable(may && create.getUnnamed());
    return this;
  }

  /** The process of the home that the file ends with; null: it lives until it is unlinked. */
  public NewInode endingWith(@Nullable ExportingProcess process) {
    exporter = process;
    return this;
  }

  public InodeId parent() {
    return new InodeId(create.getParent());
  }

  public int replicas() {
    return Math.max(1, create.getReplicas());
  }

  public boolean open() {
    return open;
  }

  public boolean openForWrite() {
    return create.getOpenForWrite();
  }

  public @Nullable ExportingProcess exporter() {
    return exporter;
  }

  /**
   * @param opener {@link NodeId#NONE} unless the file is {@link #opened}
   */
  public Operation.Builder operation(NodeId opener) {
    if (exporter != null) {
      create.setExporter(ProtoConversions.exporter(exporter));
    }
    return Operation.newBuilder().setCreate(create.setOpenBy(opener.value()));
  }
}
