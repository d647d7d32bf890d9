package io.regionfs.client.nio;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.memory.remote.OpenMemory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.Consumer;

/** The membership of this program in a cluster. */
interface Cluster extends AutoCloseable {
  ClusterAddress address();

  /** The same whichever of its addresses the cluster was joined by. */
  String id();

  FileSystem files();

  /**
   * The memory of an open file.
   *
   * @param close runs when the memory is closed
   */
  @MustBeClosed
  OpenMemory memory(Attributes file, OpenMode mode, Runnable close);

  /**
   * Makes a file of a direct buffer of this program.
   *
   * @param command runs a change of names as the program's user may do it
   * @return ends the file
   */
  @MustBeClosed
  Closeable lend(
      ByteBuffer memory, InodeId directory, Name name, Caller caller, Consumer<Runnable> command)
      throws IOException;

  /** Whether this program may change nothing. */
  boolean isReadOnly();

  /** Says what to do before the program leaves, also if it ends without closing anything. */
  void beforeClosing(Runnable action);

  @Override
  void close();
}
