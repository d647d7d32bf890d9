package io.regionfs.net.verbs.lanes;

import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.MemoryAlias;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;

/** One connection of a {@link LanedConnection}, with the keys of the devices at its ends. */
final class Lane {
  /** Nobody says when a key is withdrawn, so the aliases are forgotten when they are so many. */
  private static final int MOST_ALIASES = 1 << 17;

  final int number;
  final Connection connection;
  final int link;

  /** The bytes of the batches that have taken it. Guarded by the monitor of its set. */
  long load;

  private final LanedFabric fabric;
  private final LanePeer peer;
  private final boolean needsAliases;
  private final Map<Integer, MemoryAlias> aliases = new ConcurrentHashMap<>();
  private final LongAdder bytes;

  Lane(LanedFabric fabric, LanePeer peer, int number, Connection connection, boolean needsAliases) {
    this.fabric = fabric;
    this.peer = peer;
    this.number = number;
    this.connection = connection;
    this.needsAliases = needsAliases;
    link = number % fabric.options().links();
    bytes = fabric.traffic().onOpened(peer.addresses().get(link), connection);
  }

  /** Whether {@link #add} may make a call. */
  boolean needsAliases() {
    return needsAliases;
  }

  /** Adds a range of an operation to a batch of this lane's device. */
  void add(Batch batch, LanedBatch.Operation operation, int from, int length, Duration deadline)
      throws TransferException, InterruptedException {
    long local = operation.localAddress + from;
    int localKey = fabric.localKey(link, operation.localKey);
    long remote = operation.remoteAddress + from;
    int key = operation.remoteKey;
    if (needsAliases) {
      MemoryAlias alias = alias(remote, key, deadline);
      remote = alias.translate(remote);
      key = alias.laneKey();
    }
    switch (operation.kind) {
      case READ -> batch.read(local, localKey, remote, key, length);
      case READ_PART -> batch.readPart(local, localKey, remote, key, length);
      case WRITE -> batch.write(local, localKey, remote, key, length);
      case WRITE_PART -> batch.writePart(local, localKey, remote, key, length);
      case SWAP ->
          batch.compareAndSwap(local, localKey, remote, key, operation.expected, operation.value);
      case ADD -> batch.fetchAndAdd(local, localKey, remote, key, operation.value);
    }
    bytes.add(length);
  }

  /** Keys are reused, but addresses are not. So an alias that has the address is the right one. */
  private MemoryAlias alias(long address, int key, Duration deadline)
      throws TransferException, InterruptedException {
    MemoryAlias alias = aliases.get(key);
    if (alias != null && alias.contains(address)) {
      return alias;
    }
    alias = peer.alias(connection, key, deadline);
    if (alias == null || !alias.contains(address)) {
      throw TransferException.beforePosting(Reason.REMOTE_ACCESS, "the key is withdrawn");
    }
    if (aliases.size() >= MOST_ALIASES) {
      aliases.clear();
    }
    aliases.put(key, alias);
    return alias;
  }
}
