package io.regionfs.persist;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.regionfs.archive.HeldFile;
import io.regionfs.archive.Progress;
import io.regionfs.archive.TreeSnapshot;
import io.regionfs.archive.Workers;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** One attempt to store the files of a snapshot. For one thread. */
final class Pass {
  private final String name;
  private final Target target;
  private final Workers workers;
  private final List<Item> items = new ArrayList<>();

  /**
   * Files with the same contents share their bytes in the target. A rename changes none of this.
   */
  private record Contents(long size, Instant modified, long checksum) {}

  /** A member of the snapshot. One worker at a time changes it. */
  private static final class Item {
    final TreeSnapshot.Member member;
    final String ownKey;

    /** Where the target has the bytes; empty if it has none. */
    String key = "";

    Item(TreeSnapshot.Member member, String ownKey) {
      this.member = member;
      this.ownKey = ownKey;
    }

    HeldFile file() {
      return Objects.requireNonNull(member.contents());
    }

    Manifest.Entry entry() {
      return member.contents() == null
          ? new Manifest.Entry(member.file(), "", 0, false)
          : new Manifest.Entry(member.file(), key, file().checksum(), file().isGrowing());
    }
  }

  Pass(long generation, TreeSnapshot snapshot, Target target, Workers workers) {
    this.name = Keys.newPass(generation);
    this.target = target;
    this.workers = workers;
    for (TreeSnapshot.Member member : snapshot.members()) {
      items.add(new Item(member, Keys.file(name, member.file().name(), items.size())));
    }
  }

  String name() {
    return name;
  }

  /** Chooses the files that need not be sent, because these entries have their bytes. */
  void reuse(List<Manifest.Entry> stored) {
    Map<Contents, Map<String, String>> keys = new HashMap<>();
    for (Manifest.Entry entry : stored) {
      keys.computeIfAbsent(contents(entry), any -> new HashMap<>(2))
          .putIfAbsent(entry.file().name(), entry.key());
    }
    for (Item item : files(any -> true)) {
      Map<String, String> byName = keys.get(contents(item.entry()));
      if (byName != null) {
        item.key = byName.getOrDefault(item.file().name(), byName.values().iterator().next());
      }
    }
  }

  private static Contents contents(Manifest.Entry entry) {
    return new Contents(entry.file().size(), entry.file().modified(), entry.checksum());
  }

  /** Whether a generation has this state already, with all its files. */
  boolean repeats(Manifest manifest) {
    Iterator<Manifest.Entry> others = manifest.entries().iterator();
    for (Item item : items) {
      Manifest.Entry other = others.hasNext() ? others.next() : null;
      if (other == null
          || !other.key().equals(item.key)
          || !ManifestFormat.areAlike(other.file(), item.member.file())) {
        return false;
      }
    }
    return !others.hasNext();
  }

  /** Stores all files, and closes each as soon as it can. */
  void store(Progress sent) throws IOException {
    List<Item> reused = files(item -> !item.key.isEmpty());
    List<Item> missing = files(item -> item.key.isEmpty());
    workers.forEach(reused, item -> finish(item, item.file().reader()));
    writePlan();
    workers.forEach(missing, item -> send(item, sent));
    if (target.hasLinks()) {
      workers.forEach(
          reused, item -> item.key = target.link(item.key, item.ownKey) ? item.ownKey : item.key);
    }
  }

  /** Lets a {@link Pruner} delete the files of this pass. Does nothing if the plan is there. */
  void writePlan() throws IOException {
    String keys =
        files(item -> target.hasLinks() || item.key.isEmpty() || item.key.equals(item.ownKey))
            .stream()
            .map(item -> item.file().size() + " " + item.ownKey + "\n")
            .collect(Collectors.joining());
    target.create(Keys.PLANS + name, keys.getBytes(UTF_8));
  }

  private void send(Item item, Progress sent) throws IOException {
    HeldFile.Reader reader = item.file().reader();
    target.write(
        item.ownKey,
        item.file().size(),
        into -> {
          sent.bytes(into.remaining());
          reader.fill(into);
        });
    finish(item, reader);
    item.key = item.ownKey;
    sent.file(true);
  }

  private static void finish(Item item, HeldFile.Reader reader) throws IOException {
    reader.finish();
    item.file().close();
  }

  /** Small ones first: programs overwrite those most often. */
  private List<Item> files(Predicate<Item> chosen) {
    return items.stream()
        .filter(item -> item.member.contents() != null && chosen.test(item))
        .sorted(Comparator.comparingLong(item -> item.file().size()))
        .toList();
  }

  List<Manifest.Entry> entries() {
    return items.stream().map(Item::entry).toList();
  }

  /** The files whose bytes are in the target so far. */
  List<Manifest.Entry> stored() {
    return files(item -> !item.key.isEmpty()).stream().map(Item::entry).toList();
  }
}
