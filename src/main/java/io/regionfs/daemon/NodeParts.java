package io.regionfs.daemon;

import io.regionfs.auth.ClusterSecret;
import io.regionfs.cache.OriginFiles;
import io.regionfs.cache.copies.CachedCopies;
import io.regionfs.client.Session;
import io.regionfs.daemon.state.LentDirectory;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.data.homes.RemoteTraffic;
import io.regionfs.dataserver.HomeHandler;
import io.regionfs.fs.RegionFileSystem;
import io.regionfs.fuse.FuseMount;
import io.regionfs.replication.Replicator;
import io.regionfs.store.LentMemory;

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
    RegionFileSystem fileSystem,
    FuseMount mount,
    CacheControl caches,
    OriginFiles originFiles,
    RunningMounts.Entry entry,
    NodeRestarts restarts) {}
