package io.regionfs.kubernetes.csi;

import csi.v1.Csi.NodeGetCapabilitiesRequest;
import csi.v1.Csi.NodeGetCapabilitiesResponse;
import csi.v1.Csi.NodeGetInfoRequest;
import csi.v1.Csi.NodeGetInfoResponse;
import csi.v1.Csi.NodeGetVolumeStatsRequest;
import csi.v1.Csi.NodeGetVolumeStatsResponse;
import csi.v1.Csi.NodePublishVolumeRequest;
import csi.v1.Csi.NodePublishVolumeResponse;
import csi.v1.Csi.NodeServiceCapability.RPC;
import csi.v1.Csi.NodeUnpublishVolumeRequest;
import csi.v1.Csi.NodeUnpublishVolumeResponse;
import csi.v1.NodeGrpc;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FilesystemStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.mounts.BindMount;
import io.regionfs.base.posix.mounts.MountTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/** Gives volumes to the pods of this host, as bind mounts of its one mount. */
final class NodeService extends NodeGrpc.NodeImplBase {
  private static final List<RPC.Type> CAPABILITIES =
      List.of(
          RPC.Type.GET_VOLUME_STATS,
          RPC.Type.VOLUME_CONDITION,
          RPC.Type.VOLUME_MOUNT_GROUP,
          RPC.Type.SINGLE_NODE_MULTI_WRITER);

  private final CsiCallRunner callRunner = new CsiCallRunner();
  private final HostMount mount;
  private final Claims claims;
  private final InlineVolumes inline;

  NodeService(HostMount mount, Claims claims, InlineVolumes inline) {
    this.mount = mount;
    this.claims = claims;
    this.inline = inline;
  }

  @Override
  public void nodeGetInfo(NodeGetInfoRequest request, StreamObserver<NodeGetInfoResponse> caller) {
    CsiCallRunner.answer(
        caller, () -> NodeGetInfoResponse.newBuilder().setNodeId(mount.host()).build());
  }

  @Override
  public void nodeGetCapabilities(
      NodeGetCapabilitiesRequest request, StreamObserver<NodeGetCapabilitiesResponse> caller) {
    CsiCallRunner.answer(
        caller,
        () -> {
          var reply = NodeGetCapabilitiesResponse.newBuilder();
          CAPABILITIES.forEach(
              type -> reply.addCapabilitiesBuilder().getRpcBuilder().setType(type));
          return reply.build();
        });
  }

  @Override
  public void nodePublishVolume(
      NodePublishVolumeRequest request, StreamObserver<NodePublishVolumeResponse> caller) {
    callRunner.answerAlone(request.getTargetPath(), caller, () -> publish(request));
  }

  private NodePublishVolumeResponse publish(NodePublishVolumeRequest request) throws IOException {
    String id = CsiCallRunner.required(request.getVolumeId(), "volume_id");
    Path target = target(request.getTargetPath());
    Map<String, String> context = request.getVolumeContextMap();
    Access access =
        Access.of(
            request.getVolumeCapability(),
            request.getReadonly()
                || Access.isOnlyForReaders(request.getVolumeCapability(), context));
    boolean isInline = "true".equals(context.get(Parameters.OF_KUBERNETES + "ephemeral"));
    try (Directory volume =
        isInline ? inline.open(id, Parameters.ofPod(context), target) : claims.open(id)) {
      if (isOfEndedMount(target)) {
        unmount(target);
      }
      if (MountTable.now().contains(target)) {
        requireSame(volume, access, target);
      } else {
        access.admitGroup(volume);
        try (BindMount bind = BindMount.of(volume.descriptor(), "")) {
          bind.restrict(access.flags());
          bind.attach(Files.createDirectories(target));
        }
      }
    }
    return NodePublishVolumeResponse.getDefaultInstance();
  }

  private static void requireSame(Directory volume, Access access, Path target) throws IOException {
    try (Directory there = Directory.at(target)) {
      if (there.stat().filesystem() != volume.stat().filesystem()
          || there.stat().inode() != volume.stat().inode()
          || FilesystemStat.of(there.descriptor()).readOnly() != access.isReadOnly()) {
        throw CsiCallRunner.refusal(
            Status.ALREADY_EXISTS, target + " has another volume, or other options");
      }
    }
  }

  @Override
  public void nodeUnpublishVolume(
      NodeUnpublishVolumeRequest request, StreamObserver<NodeUnpublishVolumeResponse> caller) {
    callRunner.answerAlone(request.getTargetPath(), caller, () -> unpublish(request));
  }

  private NodeUnpublishVolumeResponse unpublish(NodeUnpublishVolumeRequest request)
      throws IOException {
    String id = CsiCallRunner.required(request.getVolumeId(), "volume_id");
    Path target = target(request.getTargetPath());
    unmount(target);
    if (Files.isDirectory(target, LinkOption.NOFOLLOW_LINKS)) {
      Files.delete(target);
    }
    if (mount.isMounted()) { // else the sweep deletes it later
      inline.delete(id, target);
    }
    return NodeUnpublishVolumeResponse.getDefaultInstance();
  }

  @Override
  public void nodeGetVolumeStats(
      NodeGetVolumeStatsRequest request, StreamObserver<NodeGetVolumeStatsResponse> caller) {
    CsiCallRunner.answer(caller, () -> stats(request));
  }

  private NodeGetVolumeStatsResponse stats(NodeGetVolumeStatsRequest request) throws IOException {
    String id = CsiCallRunner.required(request.getVolumeId(), "volume_id");
    Path path = Path.of(CsiCallRunner.required(request.getVolumePath(), "volume_path")).normalize();
    Path target = canBeTarget(path) ? target(request.getVolumePath()) : path;
    if (!canBeTarget(target) || !MountTable.now().isRegionFs(target)) {
      throw CsiCallRunner.refusal(Status.NOT_FOUND, id + " is not published at " + target);
    }
    if (isOfEndedMount(target)) {
      return VolumeStats.ofEndedMount();
    }
    try (Directory volume = Directory.at(target)) {
      return VolumeStats.of(volume, mount);
    }
  }

  private boolean isOfEndedMount(Path target) {
    return MountTable.now()
        .at(target)
        .filter(there -> there.isRegionFs() && !there.device().equals(mount.device()))
        .isPresent();
  }

  private static void unmount(Path target) throws IOException {
    while (MountTable.now().isRegionFs(target)) {
      if (LibC.INSTANCE.umount2(target.toString(), LibC.MNT_DETACH) != 0) {
        throw AtSyscalls.failure();
      }
    }
  }

  private boolean canBeTarget(Path path) {
    return path.isAbsolute() && path.getNameCount() > 0 && !path.startsWith(mount.path());
  }

  /**
   * The path as the mount table has it. The target itself is not touched, because its mount may
   * have ended.
   */
  private Path target(String text) throws IOException {
    Path path = Path.of(CsiCallRunner.required(text, "the target's path")).normalize();
    Path parent = path.getParent();
    if (parent == null || !canBeTarget(path)) {
      throw new IllegalArgumentException(
          "'" + text + "' is not an absolute path outside the mount");
    }
    return Files.exists(parent) ? parent.toRealPath().resolve(path.getFileName()) : path;
  }
}
