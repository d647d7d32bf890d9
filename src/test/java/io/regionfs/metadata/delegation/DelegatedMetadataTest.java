package io.regionfs.metadata.delegation;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.JournalBackups;
import io.regionfs.metadata.MetadataContract;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.rpc.local.LocalTransport;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.io.TempDir;

/** The contract of metadata, in a directory that is delegated to one of the nodes. */
class DelegatedMetadataTest extends MetadataContract {
  @SuppressWarnings("NullAway.Init") // set by JUnit
  @TempDir
  private Path directory;

  @Override
  protected RpcTransport newTransport() {
    return new LocalTransport();
  }

  @Override
  protected AutoCloseable joined(MetadataClient metadata, NodeId node) throws IOException {
    List<Path> journal = List.of(directory.resolve(node + ".0"), directory.resolve(node + ".1"));
    LocalDirectories local =
        new LocalDirectories(
            metadata.delegationService(),
            node,
            journal,
            null,
            new FakeRegions(),
            JournalBackups.NONE);
    metadata.delegate(local);
    return local;
  }

  @Override
  protected InodeId top(Supplier<InodeId> maker) {
    return maker.get();
  }
}
