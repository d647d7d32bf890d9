package io.regionfs.base.model;

/**
 * The thread that makes a request: its effective user and group, and its id on this host.
 *
 * @param pid the id of the thread, not of its process; 0 if this node does not see it
 * @param umask permission bits that new inodes do not get, unless the directory has a default ACL
 * @param isSquashed whether the thread has only the rights of this user and group, whatever it had
 *     before
 */
public record Caller(int uid, int gid, int pid, int umask, boolean isSquashed) {
  public Caller(int uid, int gid, int pid) {
    this(uid, gid, pid, 0, false);
  }
}
