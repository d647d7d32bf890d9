package io.regionfs.fs.inodes;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.Kill;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.Metadata;
import org.jspecify.annotations.Nullable;

/**
 * Removes set-user-id and set-group-id bits and capabilities from one file that this node writes. A
 * program must not get these privileges together with bytes that somebody else wrote. As on every
 * filesystem, they are removed before the file is written. The metadata service does it.
 *
 * <p>The service's answer at the start of the write session says which privileges the file has.
 * This stays valid until the session ends, because the service tells a node that writes a file when
 * another node adds such a privilege. So a write needs no call. For any thread; writes take no
 * lock.
 */
public final class PrivilegeRemoval {
  /**
   * @param file null: not known
   */
  private record State(long time, @Nullable Attributes file) {}

  private final InodeId id;
  private final Metadata metadata;

  /** Replaced under the monitor, but read without it. */
  private volatile State state = new State(0, null);

  PrivilegeRemoval(InodeId id, Metadata metadata) {
    this.id = id;
    this.metadata = metadata;
  }

  /** Read this before asking the service for attributes, and pass it to {@link #learn}. */
  long now() {
    return state.time;
  }

  /**
   * Records the service's answer, unless {@link #forget} was called after the question was asked.
   */
  synchronized void learn(long asked, Attributes answer) {
    if (state.time == asked) {
      state = new State(asked, answer);
    }
  }

  /** The file may have got privileges, or may get some from now on without this node being told. */
  synchronized void forget() {
    state = new State(state.time + 1, null);
  }

  /**
   * Whether the file certainly has no capability. This is known only while this node writes the
   * file.
   */
  boolean hasNoCapability() {
    Attributes file = state.file;
    return file != null && !file.capability();
  }

  /** False if {@link #kill} would certainly do nothing. */
  public boolean mayHaveAny() {
    Attributes file = state.file;
    return file == null || has(file, Kill.ALL_BY_STRANGER);
  }

  /** Removes those of these privileges that the file has, and loses when the caller changes it. */
  public void kill(Kill kill, Caller caller) {
    State now = state;
    Attributes file = now.file;
    if (file == null) {
      file = metadata.attributes(id);
      learn(now.time, file);
    }
    if (has(file, Kill.ALL_BY_STRANGER)) {
      Kill lost = by(caller, kill, file);
      if (has(file, lost)) {
        learn(now.time, metadata.setAttributes(id, AttributeChange.of(lost)));
      }
    }
  }

  /** As {@link Kill#by}. */
  static Kill by(Caller caller, Kill kill, Attributes file) {
    return caller.gid() == file.gid()
        ? kill
        : kill.by(new RequestingProgram(caller)::complete, file);
  }

  /** Whether the file has any of these privileges. */
  static boolean has(Attributes file, Kill kill) {
    return (file.capability() && kill != Kill.NOTHING)
        || (file.type() == FileType.FILE && kill.applyTo(file.mode()) != file.mode());
  }
}
