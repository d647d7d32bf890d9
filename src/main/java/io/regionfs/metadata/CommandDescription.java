package io.regionfs.metadata;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.PermissionRules;
import io.regionfs.base.model.RequestProgress;
import io.regionfs.base.model.RequestProgress.Change;
import io.regionfs.proto.Operation;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a command is about, as far as its message tells. Nodes, the leader and the state machine ask
 * this, and not for the command's kind. {@link CommandDescriptions} fills it in; it does not change
 * afterwards.
 */
public final class CommandDescription {
  /** Each trait subjects a command to one rule. */
  public enum Trait {
    /** Only the leader gives it. A client gets EINVAL. */
    LEADER_ONLY,
    /** Only old logs and journals have it. The leader refuses it with EINVAL. */
    RETIRED,
    /** A node applies it by itself if it holds the command's footprint. */
    DELEGABLE,
    /** It changes its inodes, so the cache of an origin refuses it with EROFS. */
    WRITES,
    /** It changes who can reach a file. Later writes must not survive a failure without it. */
    CHANGES_ACCESS,
    /** It fails if its source is gone or, without a source, if its target exists. */
    RACES,
    /** It may remove, rename or delegate files, so their opens must enter the log before it. */
    ENDANGERS,
    /** The reply may bring a lease on the inode that the kernel asks for next. */
    LEASES_FILE,
    /** Its reply shows nothing of any inode, and so waits for no recall. */
    SHOWS_NOTHING,
    /** It makes the state larger, so a full heap refuses it. */
    GROWS,
    /** The log takes it while the disk has only its reserve left. */
    USES_RESERVE,
    /** It means nothing once its node's lease has ended, and need not survive its host. */
    LEASE_BOUND,
    /** It concerns the locks of its subject. */
    LOCKS;

    @SuppressWarnings("EnumOrdinal") // as in an EnumSet, which each description would allocate
    private final int bit = 1 << ordinal();
  }

  /** A name that a command adds, removes or gives another inode. */
  public record ChangedName(long directory, ByteString name) {}

  /** Throws as {@link PermissionRules} does. */
  public interface Permission {
    void check(PermissionRules rules, Operation operation);
  }

  private final Operation operation;
  private int traits;
  private long subject;
  private @Nullable ChangedName source;
  private @Nullable ChangedName target;
  private @Nullable List<Long> several;
  private List<Long> endangered = List.of();
  private @Nullable Permission permission;
  private @Nullable Change change;

  private CommandDescription(Operation operation) {
    this.operation = operation;
  }

  public static CommandDescription of(Operation operation) {
    return CommandDescriptions.describe(operation, new CommandDescription(operation));
  }

  public Operation operation() {
    return operation;
  }

  public boolean is(Trait trait) {
    return (traits & trait.bit) != 0;
  }

  /** The one existing inode that the command is about; 0 if there is none, or several. */
  public long subject() {
    return subject;
  }

  /** The name that the command takes from an inode. */
  public @Nullable ChangedName source() {
    return source;
  }

  /** The name that it gives: to the inode of its source, to its subject, or to a new inode. */
  public @Nullable ChangedName target() {
    return target;
  }

  /** The source, then the target. */
  public List<ChangedName> names() {
    if (source == null) {
      return target == null ? List.of() : List.of(target);
    }
    return target == null ? List.of(source) : List.of(source, target);
  }

  public boolean makesInode() {
    return change == Change.CREATE;
  }

  public boolean crossesDirectories() {
    return source != null && target != null && source.directory != target.directory;
  }

  /** The directories of the names, each once. */
  public List<Long> directories() {
    ChangedName first = source != null ? source : target;
    if (first == null) {
      return List.of();
    }
    return target == null || target.directory == first.directory
        ? List.of(first.directory)
        : List.of(first.directory, target.directory);
  }

  /** The inodes that the command reads or changes, without those that it finds behind names. */
  public List<Long> inodes() {
    if (subject == 0) {
      return several != null ? several : directories();
    }
    return target == null ? List.of(subject) : List.of(target.directory, subject);
  }

  /**
   * What a command without a source {@link Trait#ENDANGERS}. Others endanger their names' files.
   */
  public List<Long> endangered() {
    return endangered;
  }

  /** Null if the command needs no right, or if homes check it. */
  public @Nullable Permission permission() {
    return permission;
  }

  /** Where the calling thread notes how far this command has come. */
  public RequestProgress progress() {
    return RequestProgress.of(change);
  }

  CommandDescription with(Trait... more) {
    return withIf(true, more);
  }

  CommandDescription withIf(boolean condition, Trait... more) {
    for (Trait trait : more) {
      traits |= condition ? trait.bit : 0;
    }
    return this;
  }

  CommandDescription about(long inode) {
    subject = inode;
    return this;
  }

  CommandDescription about(List<Long> inodes) {
    several = inodes;
    return this;
  }

  CommandDescription takes(long directory, ByteString name) {
    source = new ChangedName(directory, name);
    return this;
  }

  CommandDescription gives(long directory, ByteString name) {
    target = new ChangedName(directory, name);
    return this;
  }

  CommandDescription endangers(List<Long> inodes) {
    endangered = inodes;
    return withIf(!inodes.isEmpty(), Trait.ENDANGERS);
  }

  CommandDescription needs(Permission check) {
    permission = check;
    return this;
  }

  /** A node's next process must not repeat the command for a request of this kind. */
  CommandDescription once(Change request) {
    change = request;
    return this;
  }
}
