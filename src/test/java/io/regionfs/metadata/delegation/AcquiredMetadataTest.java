package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.JournalBackups;
import io.regionfs.metadata.MetadataContract;
import io.regionfs.metadata.NewInode;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.rpc.local.LocalTransport;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

/** The contract of metadata, in a directory that existed before one of the nodes got it. */
@Tag("slow")
class AcquiredMetadataTest extends MetadataContract {
  @SuppressWarnings("NullAway.Init") // set by JUnit
  @TempDir
  private Path directory;

  /** Of both nodes, in the order in which they joined. */
  private final List<Host> hosts = new ArrayList<>();

  private record Host(MetadataClient metadata, LocalDirectories local) {
    void start() {
      metadata.delegate(local);
    }
  }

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
    Host host = new Host(metadata, local);
    hosts.add(host);
    if (hosts.size() > 2) { // one that joins again
      host.start();
    }
    return local;
  }

  /** The directory is made while no node can have one for itself. */
  @Override
  protected InodeId top(Supplier<InodeId> maker) {
    InodeId top = maker.get();
    hosts.forEach(Host::start);
    MetadataClient first = hosts.get(0).metadata;
    for (int i = 0; i < 2; i++) {
      first.create(
          new NewInode(
                  top,
                  Name.of("passing"),
                  FileType.SYMLINK,
                  0777,
                  new io.regionfs.base.model.Caller(0, 0, 0))
              .target(ByteString.copyFromUtf8("target")));
      first.unlink(top, Name.of("passing"));
    }
    assertThat(hosts.get(0).local.holds(top)).isTrue();
    first.sync();
    return top;
  }
}
