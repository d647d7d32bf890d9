package io.regionfs.metadata.server;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.PermissionScenario;
import io.regionfs.base.model.PermissionScenario.Node;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.NewInode;
import io.regionfs.metadata.Requester;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.client.MetadataClientOptions;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.local.LocalTransport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;

/** Trees of {@link PermissionScenario} at a metadata service, of which a node asks anything. */
@SuppressWarnings("MustBeClosedChecker") // closed with this object
final class ServiceTree implements AutoCloseable {
  private static final byte[] ACL = "system.posix_acl_access".getBytes(StandardCharsets.UTF_8);
  private static final int NULL_DEVICE = 1 << 8 | 3;
  private static final int EXCHANGE = 2;

  final Metadata metadata;
  private final LocalTransport transport = new LocalTransport();
  private final MetadataService service;
  private final RpcServer server;
  private final RpcClient client;
  private int trees;

  ServiceTree() throws IOException {
    MetaReplicaState replicaState = new MetaReplicaState();
    service =
        new MetadataService(
            SystemEnvironment.ofProcess(),
            new MetadataOptions("cluster-x", "here", Duration.ofMinutes(1)),
            replicaState,
            new LocalLog(replicaState),
            null,
            transport,
            new SimpleMeterRegistry());
    server = transport.serve(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), service);
    client = transport.client(server.address());
    metadata =
        new MetadataClient(
            SystemEnvironment.ofProcess(), List.of(client), MetadataClientOptions.PATIENT);
  }

  InodeId make(InodeId parent, String name, FileType type, Node node) {
    InodeId made = make(parent, name, type, node.mode(), node.uid(), node.gid(), 0);
    if (node.acl().length > 0) {
      metadata.setXattr(made, ACL, node.acl(), 0);
    }
    return made;
  }

  private InodeId make(
      InodeId parent, String name, FileType type, int mode, int uid, int gid, int device) {
    return metadata
        .create(
            new NewInode(parent, Name.of(name), type, mode, new Caller(uid, gid, 0))
                .home(type == FileType.FILE ? new NodeId(1) : NodeId.NONE)
                .device(device))
        .inode();
  }

  /** Makes the tree and lets the program do it. Returns the error number. */
  int attempt(PermissionScenario scenario, Requester program) {
    trees++;
    Node open = new Node(0755, 0, 0, new byte[0]);
    InodeId top = make(InodeId.ROOT, "tree" + trees, FileType.DIRECTORY, open);
    InodeId target = make(top, "target", FileType.FILE, scenario.target());
    InodeId one = make(top, "one", FileType.DIRECTORY, scenario.one());
    make(one, "file", FileType.FILE, scenario.file());
    make(one, "folder", FileType.DIRECTORY, scenario.folder());
    InodeId other = make(top, "other", FileType.DIRECTORY, scenario.other());
    make(other, "present", FileType.FILE, scenario.present());
    return errnoOf(program, () -> run(scenario, target, one, other));
  }

  /** Lets a program do something. Returns the error number. */
  int errnoOf(Requester program, Runnable action) {
    try {
      metadata.onBehalfOf(program, action);
      return 0;
    } catch (FsException e) {
      return e.errno().code();
    }
  }

  private void run(PermissionScenario scenario, InodeId target, InodeId one, InodeId other) {
    int uid = scenario.who().uid();
    int gid = scenario.who().gid();
    switch (scenario.action()) {
      case MAKE_FILE -> make(one, "new", FileType.FILE, 0600, uid, gid, 0);
      case MAKE_DIRECTORY -> make(one, "new", FileType.DIRECTORY, 0700, uid, gid, 0);
      case MAKE_DEVICE -> make(one, "new", FileType.CHARACTER_DEVICE, 0600, uid, gid, NULL_DEVICE);
      case LINK -> metadata.link(target, one, Name.of("new"));
      case UNLINK -> metadata.unlink(one, Name.of("file"));
      case RMDIR -> metadata.rmdir(one, Name.of("folder"));
      case RENAME_WITHIN -> rename(one, "file", one, "new", 0);
      case RENAME_AWAY -> rename(one, "file", other, "new", 0);
      case RENAME_OVER -> rename(one, "file", other, "present", 0);
      case MOVE_DIRECTORY -> rename(one, "folder", other, "new", 0);
      case EXCHANGE -> rename(one, "folder", other, "present", EXCHANGE);
      case SET_XATTR -> setXattr(target, "user.x");
      case SET_XATTR_OF_DIRECTORY -> setXattr(one, "user.x");
      case SET_TRUSTED_XATTR -> setXattr(target, "trusted.x");
      case SET_ACL -> metadata.setXattr(target, ACL, PermissionScenario.plainAcl(), 0);
      default -> {
        AttributeChange change = scenario.change();
        metadata.setAttributes(target, change);
      }
    }
  }

  private void rename(InodeId from, String oldName, InodeId to, String newName, int flags) {
    metadata.rename(from, Name.of(oldName), to, Name.of(newName), flags);
  }

  private void setXattr(InodeId inode, String name) {
    metadata.setXattr(inode, name.getBytes(StandardCharsets.UTF_8), new byte[1], 0);
  }

  @Override
  public void close() {
    metadata.close();
    client.close();
    server.close();
    service.close();
    transport.close();
  }
}
