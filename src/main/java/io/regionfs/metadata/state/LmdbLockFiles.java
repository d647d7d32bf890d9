package io.regionfs.metadata.state;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.Name;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.Create;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the readers of an origin's LMDB database from sharing its lock file. That file has a mutex
 * in a mapping, which works within one host only. A reader goes on without the file if opening it
 * gives EROFS, as in a read-only cache. The leader checks this before it proposes a command.
 *
 * <p>Source: mdb_env_setup_locks in LMDB's mdb.c.
 */
public final class LmdbLockFiles {
  private LmdbLockFiles() {}

  /** Null unless the command opens or creates such a lock file for writing. */
  public static @Nullable Reply refusal(Inodes inodes, Operation operation) {
    return !inodes.caches().isEmpty() && writesOne(inodes, operation)
        ? FixedReplies.refusal(
            Errno.EROFS, "LMDB's lock file is read-only until its data file has been changed")
        : null;
  }

  private static boolean writesOne(Inodes inodes, Operation operation) {
    Create create = operation.getCreate();
    if (create.getOpenForWrite()) {
      return inodes.find(create.getParent()) instanceof Directory parent
          && parent.find(create.getName()) == null // else EEXIST, or an open of that file
          && isOne(inodes, parent, create.getName());
    }
    Inode file =
        operation.getOpen().getWrite() ? inodes.find(operation.getOpen().getInode()) : null;
    return file != null
        && file.namedIn != null
        && file.name != null
        && isOne(inodes, file.namedIn, file.name.name());
  }

  private static boolean isOne(Inodes inodes, Directory directory, ByteString name) {
    if (!CachedInodes.isCached(directory)) {
      return false;
    }
    String dataName = Name.dataFileOfLmdbLock(name.toString(ISO_8859_1));
    Entry data =
        dataName == null ? null : directory.find(ByteString.copyFrom(dataName, ISO_8859_1));
    Inode file = data == null ? null : inodes.find(data.inode);
    return file != null && file.isSealedFile() && CachedInodes.isCached(file);
  }
}
