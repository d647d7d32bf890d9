package io.regionfs.metadata.delegation;

import io.regionfs.metadata.state.PrivateInodes;
import io.regionfs.metadata.state.records.Delegations;
import io.regionfs.proto.Delegated;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongPredicate;

/**
 * The {@linkplain PrivateInodes private trees} that the service keeps for this node beyond its
 * lease. Only there may a change return while no other host knows of it. Each batch lists them. A
 * part of the {@link JournalState}.
 *
 * <pre>
 * (none)   → wanted    a command changes the tree
 * wanted   → reserved  a batch that lists it is committed
 * either   → ending    it is unused for a second, or is not going to stay private
 * ending   → (none)    a batch that has its last command, and omits it, is committed
 * </pre>
 */
final class ReservedTrees {
  /** As {@link Delegations#EVERYTHING}. */
  static final List<Long> EVERYTHING = List.of(Delegations.EVERYTHING);

  private static final long UNUSED_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Keeps batches small. Changes in further trees need a second place. */
  private static final int MOST = 256;

  /** A batch of its own costs about as much as so many transfers to a backup of the journal. */
  static final int CHANGES_PER_BATCH = 8;

  private enum State {
    WANTED,
    RESERVED,
    ENDING
  }

  private static final class Tree {
    State state = State.WANTED;
    long lastUse;

    /** The changes before the first batch that lists it. */
    int unlistedChanges;

    /** The last command that relies on the reservation. */
    long lastCommand;

    /** Whether the last batch that was sent lists it. */
    boolean listed;
  }

  private final Map<Long, Tree> trees = new LinkedHashMap<>();

  /** Whether a command waits for the end of a reservation, or many have lacked one. */
  private boolean awaited;

  boolean isEmpty() {
    return trees.isEmpty();
  }

  boolean containsAll(List<Long> tops) {
    for (Long top : tops) {
      Tree tree = trees.get(top);
      if (tree == null || tree.state != State.RESERVED) {
        return false;
      }
    }
    return true;
  }

  void want(List<Long> tops, long now) {
    for (Long top : tops) {
      Tree tree =
          trees.size() < MOST ? trees.computeIfAbsent(top, key -> new Tree()) : trees.get(top);
      if (tree != null) {
        tree.lastUse = now;
        awaited |= !tree.listed && ++tree.unlistedChanges >= CHANGES_PER_BATCH;
      }
    }
  }

  /** These reserved trees have to stay so until the command is committed. */
  void onCommand(List<Long> tops, long number) {
    for (Long top : tops) {
      Tree tree = trees.get(top);
      if (tree != null) {
        tree.lastCommand = number;
      }
    }
  }

  /** Gives up those of the directories that are trees. Returns whether the service knows that. */
  boolean giveUp(List<Long> directories) {
    boolean known = true;
    for (Long directory : directories) {
      Tree tree = trees.get(directory);
      if (tree != null && tree.state == State.WANTED && !tree.listed) {
        trees.remove(directory);
      } else if (tree != null) {
        tree.state = State.ENDING;
        known = false;
      }
    }
    awaited |= !known;
    return known;
  }

  /** The next batch gives up the other trees. */
  void keepOnly(LongPredicate stillPrivate) {
    trees.forEach((top, tree) -> tree.state = stillPrivate.test(top) ? tree.state : State.ENDING);
  }

  boolean awaitsBatch() {
    return awaited;
  }

  /** Lists the trees in a batch that has its commands. */
  void describe(Delegated.Builder batch, long now) {
    long last = batch.getFirst() + batch.getCommandsCount() - 1;
    var listed = batch.getReservedBuilder();
    trees.forEach((top, tree) -> {
      if (batch.getIdle() || now - tree.lastUse > UNUSED_NANOS) {
        tree.state = State.ENDING;
      }
      tree.listed = tree.state != State.ENDING || tree.lastCommand > last;
      if (tree.listed) {
        listed.addTops(top);
      }
    });
  }

  /** The last batch is committed. */
  void onCommitted() {
    awaited = false;
    trees.values().removeIf(tree -> tree.state == State.ENDING && !tree.listed);
    for (Tree tree : trees.values()) {
      if (tree.state == State.WANTED && tree.listed) {
        tree.state = State.RESERVED;
      }
    }
  }

  void clear() {
    trees.clear();
    awaited = false;
  }

  void checkInvariants(long committed) {
    trees.forEach((top, tree) -> {
      assert tree.state != State.RESERVED || tree.listed
          : "tree " + top + " is used without the service's knowledge";
      assert tree.state != State.WANTED || tree.lastCommand <= committed
          : "a command relies on tree " + top + " too early";
    });
  }
}
