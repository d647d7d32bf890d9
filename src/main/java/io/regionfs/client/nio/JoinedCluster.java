package io.regionfs.client.nio;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.client.ClientOptions;
import io.regionfs.client.ClusterClient;
import io.regionfs.fs.FileSystem;
import io.regionfs.memory.remote.OpenMemory;
import java.io.Closeable;
import java.io.IOException;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.util.Map;
import java.util.function.Consumer;

/** A cluster that this program has joined over the network. */
record JoinedCluster(ClusterAddress address, ClusterClient client, boolean isReadOnly)
    implements Cluster {
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed with the result
  static JoinedCluster join(ClusterAddress address, Map<String, ?> settings) throws IOException {
    ClientOptions options;
    try {
      options = JoinSettings.of(address, settings, System.getenv());
    } catch (IllegalArgumentException e) {
      if (e.getCause() instanceof UnknownHostException) {
        throw new IOException(e.getMessage(), e); // the name may be known again a moment later
      }
      throw e;
    }
    return new JoinedCluster(address, ClusterClient.join(options), options.readOnly());
  }

  @Override
  public String id() {
    return client.clusterId();
  }

  @Override
  public FileSystem files() {
    return client.files();
  }

  /** The home has no memory for a file that nobody has written yet, so it is asked to make it. */
  @Override
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed with the result
  public OpenMemory memory(Attributes file, OpenMode mode, Runnable close) {
    if (file.hasOrigin()) {
      throw new FsException(
          Errno.EOPNOTSUPP, "a file of a cache has no fixed memory: read it through a channel");
    }
    if (file.size() == 0) {
      for (NodeId host : file.layout().primaries()) {
        client.regions().open(file.inode(), host, true).close();
        if (file.layout().wanted() > 1) {
          client.regions().keepCopies(file.inode(), host, file.layout().wanted());
        }
      }
    }
    return new OpenMemory(
        client.regions().openMemory(file.inode(), file.layout()),
        client.fabric(),
        mode.reads(),
        mode.writes(),
        close);
  }

  @Override
  @MustBeClosed
  public Closeable lend(
      ByteBuffer memory, InodeId directory, Name name, Caller caller, Consumer<Runnable> command)
      throws IOException {
    return client.lend(memory, directory, name, FileMode.NEW_FILE, caller, command);
  }

  @Override
  public void beforeClosing(Runnable action) {
    client.beforeClosing(action);
  }

  @Override
  public void close() {
    client.close();
  }
}
