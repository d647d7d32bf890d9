package io.regionfs.metadata.server;

import io.regionfs.base.model.Credentials;
import io.regionfs.metadata.Requester;
import org.jspecify.annotations.Nullable;

/** A program that a node names in its commands. The node may lie. */
final class Program implements Requester {
  private final Credentials known;
  private final @Nullable Credentials complete;

  /** How often the node had to find out the groups and capabilities. */
  int looks;

  /**
   * @param complete null: cannot be found out
   */
  Program(int uid, int gid, @Nullable Credentials complete) {
    this.known = Credentials.partly(uid, gid);
    this.complete = complete;
  }

  Program(Credentials complete) {
    this(complete.uid(), complete.gid(), complete);
  }

  @Override
  public Credentials known() {
    return known;
  }

  @Override
  public @Nullable Credentials complete() {
    looks++;
    return complete;
  }
}
