package io.regionfs.simulation;

import com.google.protobuf.ByteString;
import io.regionfs.meta.Metadata;
import io.regionfs.meta.MetadataClient;
import io.regionfs.meta.NewInode;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.model.NodeId;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import java.util.function.LongUnaryOperator;
import java.util.function.Supplier;

/**
 * A directory in which programs make, rename and remove two names, and set a value: an extended
 * attribute, or the group. Each file and each value is a number that is used once. The state has 20
 * bits for each of the three; 0: none.
 */
final class Directory {
  private static final List<Name> NAMES = List.of(Name.of("a"), Name.of("b"));
  private static final byte[] ATTRIBUTE = "user.value".getBytes(StandardCharsets.UTF_8);
  private static final int VALUE = 2;
  private static final int BITS = 20;

  final InodeId inode;

  private final String path;
  private final Scheduler scheduler;
  private final History history;
  private final boolean valueIsGroup;

  /** Of the attribute of each file, by the file's number. */
  private final Map<Long, History> files = new TreeMap<>();

  private int lastNumber;

  /** What a call has seen, and what that says of the state. */
  private record Result(String text, LongUnaryOperator effect) {}

  Directory(String path, InodeId inode, Scheduler scheduler) {
    this.path = path;
    this.inode = inode;
    this.scheduler = scheduler;
    this.history = new History(path, scheduler);
    this.valueIsGroup = scheduler.oneIn(2);
  }

  static NewInode newInode(NodeHost.Node node, InodeId parent, Name name, FileType type, int uid) {
    NodeId home = type == FileType.FILE ? node.membership().node() : NodeId.NONE;
    return new NewInode(parent, name, type, 0755, 0, uid, 0, ByteString.EMPTY, home, false, false);
  }

  private static long get(long state, int place) {
    return state >>> (place * BITS) & ((1 << BITS) - 1);
  }

  private static long set(long state, int place, long number) {
    return state + ((number - get(state, place)) << (place * BITS));
  }

  private static LongUnaryOperator seen(LongPredicate condition) {
    return state -> condition.test(state) ? state : History.IMPOSSIBLE;
  }

  private static LongUnaryOperator unless(LongPredicate obstacle, LongUnaryOperator change) {
    return state -> obstacle.test(state) ? History.IMPOSSIBLE : change.applyAsLong(state);
  }

  void change(NodeHost.Node node) {
    MetadataClient metadata = node.metadata();
    int place = scheduler.random.nextInt(2);
    Name name = NAMES.get(place);
    int number = ++lastNumber;
    LongPredicate absent = state -> get(state, place) == 0;
    switch (scheduler.random.nextInt(6)) {
      case 0, 1 ->
          change(
              node,
              "create " + name + " as " + number,
              unless(absent.negate(), state -> set(state, place, number)),
              Map.of(Errno.EEXIST, seen(absent.negate())),
              () -> metadata.create(newInode(node, inode, name, FileType.FILE, number)));
      case 2 ->
          change(
              node,
              "unlink " + name,
              unless(absent, state -> set(state, place, 0)),
              Map.of(Errno.ENOENT, seen(absent)),
              () -> metadata.unlink(inode, name));
      case 3 ->
          change(
              node,
              "rename " + name,
              unless(absent, state -> set(set(state, 1 - place, get(state, place)), place, 0)),
              Map.of(Errno.ENOENT, seen(absent)),
              () -> metadata.rename(inode, name, inode, NAMES.get(1 - place), 0));
      case 4 -> setValue(node, history, path, inode);
      default ->
          lookUp(node, place)
              .ifPresent(file -> setValue(node, historyOf(file), nameOf(file), file.inode()));
    }
  }

  private void change(
      NodeHost.Node node,
      String what,
      LongUnaryOperator effect,
      Map<Errno, LongUnaryOperator> refusals,
      Runnable command) {
    call(
        node,
        history,
        path + ": " + what,
        effect,
        refusals,
        () -> {
          command.run();
          return new Result("done", effect);
        });
  }

  private void setValue(NodeHost.Node node, History of, String name, InodeId target) {
    int number = ++lastNumber;
    byte[] value = Integer.toString(number).getBytes(StandardCharsets.UTF_8);
    LongUnaryOperator effect = state -> set(state, VALUE, number);
    call(
        node,
        of,
        name + ": set " + number,
        effect,
        ifRemoved(target),
        () -> {
          if (valueIsGroup) {
            AttributeChange group = new AttributeChange(null, null, number, null, null, null);
            var unused = node.metadata().setAttributes(target, group);
          } else {
            node.metadata().setXattr(target, ATTRIBUTE, value, 0);
          }
          return new Result("done", effect);
        });
  }

  private Map<Errno, LongUnaryOperator> ifRemoved(InodeId target) {
    return target.equals(inode) ? Map.of() : Map.of(Errno.ENOENT, LongUnaryOperator.identity());
  }

  void read(NodeHost.Node node) {
    switch (scheduler.random.nextInt(4)) {
      case 0 -> list(node);
      case 1 -> readValue(node);
      default -> readFile(node, scheduler.random.nextInt(2));
    }
  }

  void readValue(NodeHost.Node node) {
    getValue(node, history, path, inode);
  }

  void readAll(NodeHost.Node node) {
    list(node);
    readValue(node);
    readFile(node, 0);
    readFile(node, 1);
  }

  private void readFile(NodeHost.Node node, int place) {
    lookUp(node, place)
        .ifPresent(file -> getValue(node, historyOf(file), nameOf(file), file.inode()));
  }

  private Optional<Attributes> lookUp(NodeHost.Node node, int place) {
    List<Attributes> found = new ArrayList<>();
    call(
        node,
        history,
        path + ": look up " + NAMES.get(place),
        LongUnaryOperator.identity(),
        Map.of(Errno.ENOENT, seen(state -> get(state, place) == 0)),
        () -> {
          Attributes file = node.metadata().lookup(inode, NAMES.get(place));
          found.add(file);
          return new Result("" + file.uid(), seen(state -> get(state, place) == file.uid()));
        });
    return found.stream().findAny();
  }

  private void list(NodeHost.Node node) {
    call(
        node,
        history,
        path + ": list",
        LongUnaryOperator.identity(),
        Map.of(),
        () -> {
          List<Name> names =
              node.metadata().list(inode, 0).entries().stream().map(Metadata.Entry::name).toList();
          boolean first = names.contains(NAMES.get(0));
          boolean second = names.contains(NAMES.get(1));
          return new Result(
              names.toString(),
              seen(state -> (get(state, 0) != 0) == first && (get(state, 1) != 0) == second));
        });
  }

  private void getValue(NodeHost.Node node, History of, String name, InodeId target) {
    Map<Errno, LongUnaryOperator> refusals = new EnumMap<>(Errno.class);
    refusals.putAll(ifRemoved(target));
    refusals.put(Errno.ENODATA, seen(state -> get(state, VALUE) == 0));
    call(
        node,
        of,
        name + ": get",
        LongUnaryOperator.identity(),
        refusals,
        () -> {
          String value =
              valueIsGroup
                  ? "" + node.metadata().attributes(target).gid()
                  : new String(node.metadata().xattr(target, ATTRIBUTE), StandardCharsets.UTF_8);
          return new Result(value, seen(state -> get(state, VALUE) == Long.parseLong(value)));
        });
  }

  private String nameOf(Attributes file) {
    return path + "/" + file.uid();
  }

  private History historyOf(Attributes file) {
    return files.computeIfAbsent((long) file.uid(), key -> new History(nameOf(file), scheduler));
  }

  /** Any other refusal than these is wrong, except that the holder of the directory is away. */
  private void call(
      NodeHost.Node node,
      History of,
      String what,
      LongUnaryOperator effect,
      Map<Errno, LongUnaryOperator> refusals,
      Supplier<Result> action) {
    String text = node.process().host + " " + what;
    History.Call call = of.begin(text, effect);
    Result result;
    try {
      result = action.get();
    } catch (FsException e) {
      LongUnaryOperator meaning =
          isHolderAway(e) ? LongUnaryOperator.identity() : refusals.get(e.errno());
      if (meaning == null) {
        throw new AssertionError(text + " fails with " + e.getMessage(), e);
      }
      result = new Result(e.errno().name(), meaning);
    }
    of.end(call, text + ": " + result.text, result.effect);
  }

  /** The call has changed nothing then. */
  static boolean isHolderAway(FsException e) {
    return e.errno() == Errno.EIO && e.detail().contains("which is away");
  }

  /** Opens a file without a call, if the node has a lease on it. It has to outlive its name. */
  void keepOpenForAWhile(NodeHost.Node node) throws InterruptedException {
    long lostLeases = node.membership().lostLeases();
    Attributes file = lookUp(node, scheduler.random.nextInt(2)).orElse(null);
    if (file == null || node.metadata().openUnderLease(file.inode()) == null) {
      return;
    }
    node.process().sleep(Duration.ofMillis(scheduler.random.nextInt(4000)));
    try {
      var unused = node.metadata().attributes(file.inode());
      if (node.metadata().closeUnderLease(file.inode())) {
        var unusedClose = node.metadata().close(file.inode(), null);
      }
    } catch (FsException e) {
      boolean unused = node.metadata().closeUnderLease(file.inode());
      while (!node.membership().isLeaseHeld()) {
        node.process().sleep(Duration.ofMillis(100));
      }
      if (!isHolderAway(e) && node.membership().lostLeases() == lostLeases) {
        throw new AssertionError(nameOf(file) + " is gone under " + node.process().host, e);
      }
    }
  }

  void check() {
    history.check();
    files.values().forEach(History::check);
  }
}
