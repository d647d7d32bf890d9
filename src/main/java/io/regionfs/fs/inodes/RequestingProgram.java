package io.regionfs.fs.inodes;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Credentials;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.posix.processes.ThreadCredentials;
import io.regionfs.metadata.Requester;
import org.jspecify.annotations.Nullable;

/** A program of this host that waits for the answer to a request. */
public record RequestingProgram(Caller caller) implements Requester {
  @Override
  public Credentials known() {
    return caller.isSquashed()
        ? Credentials.of(caller.uid(), caller.gid())
        : Credentials.partly(caller.uid(), caller.gid());
  }

  @Override
  public @Nullable Credentials complete() {
    return caller.isSquashed()
        ? known()
        : ThreadCredentials.of(caller.pid(), caller.uid(), caller.gid());
  }

  /** Whether it is certain that the program has these rights. */
  public boolean has(int rights, InodePermissions inode) {
    if (inode.permits(known(), rights)) {
      return true;
    }
    Credentials all = complete();
    return all != null && inode.permits(all, rights);
  }
}
