package io.regionfs.caching.origin;

import com.google.protobuf.ByteString;
import io.regionfs.base.posix.Capabilities;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.processes.ActingUser;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.Caller;
import io.regionfs.proto.OriginMount;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.regex.Pattern;

/**
 * Decides whether this host has a cache's origin at its path. The same path may be another disk, or
 * an empty mount point. A host has the origin in three cases:
 *
 * <ul>
 *   <li>the cache was added here, and a filesystem of the same type is mounted at the same place;
 *   <li>it was added under the same running kernel, and the path leads to the same inode;
 *   <li>the filesystem is one of a network, with the same type and source.
 * </ul>
 *
 * <p>The first two are hashes over the path, the user, and something that other machines do not
 * know. So another machine cannot make this host read its own disks.
 */
final class OriginIdentity {
  /** Types with sources that name a server. Of FUSE, those like "remote:bucket" do. */
  private static final Pattern OF_NETWORK =
      Pattern.compile("(nfs4?|cifs|smb3|lustre|ceph|gpfs|beegfs|wekafs|panfs) .*|fuse\\S* .*:.*");

  private static final Path BOOT_ID = Path.of("/proc/sys/kernel/random/boot_id");

  private final long nodeKey;

  /**
   * @param nodeKey random, and the same after a restart
   */
  OriginIdentity(long nodeKey) {
    this.nodeKey = nodeKey;
  }

  /** Describes what this host has at the origin's path. */
  OriginMount of(CacheRecord cache) throws IOException {
    if (!ActingUser.canBe(ProtoConversions.credentials(cache.getReader()))) {
      throw new IOException("it is read with the permissions of another user than the mount's");
    }
    checkOutside(cache); // first, because a request to this node's own mount may be waiting
    FileStat top = new OriginDirectory(cache).statTop();
    MountTable.Mount mount = checkOutside(cache); // an automounter may have mounted it just now
    OriginMount.Builder described =
        OriginMount.newBuilder()
            .setType(mount.type())
            .setNodeProof(proof(cache, nodeKey + " " + mount.type() + " " + mount.mountPoint()));
    // In a user namespace, the user's number means something else than to other nodes.
    if (!Capabilities.isInUserNamespace(Path.of("/proc/self"))) {
      String inode = Files.readString(BOOT_ID) + " " + top.filesystem() + " " + top.inode();
      described.setKernelProof(proof(cache, inode));
      if (OF_NETWORK.matcher(mount.type() + " " + mount.source()).matches()) {
        described.setSource(mount.source());
      }
    }
    return described.build();
  }

  private static MountTable.Mount checkOutside(CacheRecord cache) throws IOException {
    MountTable.Mount mount =
        MountTable.now()
            .above(Path.of(cache.getOrigin()))
            .orElseThrow(() -> new IOException("it is on no mount"));
    if (mount.isRegionFs()) {
      throw new IOException("it is in RegionFS itself: 'regionfs seal' has hosts cache such files");
    }
    if (isBarred(mount)) {
      throw new IOException("it is in /proc, where the daemon would read about itself");
    }
    return mount;
  }

  /** Whether no cache may show what is mounted there. */
  static boolean isBarred(MountTable.Mount mount) {
    return mount.isRegionFs() || mount.type().equals("proc");
  }

  /** Fails with the reason unless this host has the origin. */
  void check(CacheRecord cache) throws IOException {
    OriginMount here = of(cache);
    OriginMount added = cache.getMount();
    boolean same =
        here.getNodeProof().equals(added.getNodeProof())
            || (!added.getKernelProof().isEmpty()
                && here.getKernelProof().equals(added.getKernelProof()))
            || (!added.getSource().isEmpty()
                && here.getType().equals(added.getType())
                && here.getSource().equals(added.getSource()));
    if (!same) {
      throw new IOException("another directory has this path, or its filesystem is not mounted");
    }
  }

  private static ByteString proof(CacheRecord cache, String secret) {
    Caller reader = cache.getReader();
    String user = reader.getUid() + " " + reader.getGid() + " " + reader.getGroupsList();
    String text = String.join("\0", cache.getOrigin(), user, secret);
    try {
      return ByteString.copyFrom(
          MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8)));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JVM has SHA-256", e);
    }
  }
}
