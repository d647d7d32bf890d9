package io.regionfs.daemon;

import io.regionfs.base.model.NodeId;
import io.regionfs.caching.OriginFiles;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.client.Session;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fs.fuse.FuseMount;
import io.regionfs.memory.RemoteTraffic;
import io.regionfs.memory.replication.Replicator;
import io.regionfs.memory.server.HomeHandler;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.net.auth.ClusterSecret;
import java.util.Map;
import java.util.function.Supplier;

/** The parts of a running node that its status, metrics and commands look at. */
record NodeParts(
    Session session,
    boolean isEncrypted,
    ClusterSecret secret,
    Ports ports,
    LentDirectory directory,
    LentMemory lent,
    CachedCopies cached,
    Replicator replicator,
    HomeHandler home,
    RemoteTraffic traffic,
    Supplier<Map<NodeId, RemoteTraffic.Bytes>> transfers,
    RegionFileSystem fileSystem,
    FuseMount mount,
    CacheControl caches,
    OriginFiles originFiles,
    RunningMounts.Entry entry,
    NodeRestarts restarts) {}
