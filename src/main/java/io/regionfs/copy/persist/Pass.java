package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.EffectiveAccess;
import io.regionfs.copy.archive.EffectiveAccessTree;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.snapshot.Digest;
import io.regionfs.copy.archive.snapshot.FileStatus;
import io.regionfs.copy.archive.snapshot.HeldFile;
import io.regionfs.copy.archive.snapshot.SampledFile;
import io.regionfs.copy.archive.snapshot.TornFile;
import io.regionfs.copy.archive.snapshot.TreeSnapshot;
import io.regionfs.copy.archive.snapshot.VersionedFile;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** One attempt to store the files of a snapshot. For one thread. */
final class Pass {
  private final Draft draft;
  private final String name;
  private final PersistTarget target;
  private final Workers workers;
  private final List<Item> items = new ArrayList<>();

  /** A member of the snapshot. One worker at a time changes it. */
  private final class Item {
    final TreeSnapshot.Member member;
    final String ownKey;

    /** Stands in for a missing file. */
    final Manifest.@Nullable Entry kept;

    /** Where the target has the bytes; empty if it has none. */
    String key;

    Item(TreeSnapshot.Member member, Manifest.@Nullable Entry kept) {
      this.member = member;
      this.ownKey =
          TargetKeys.file(/* pass= */ name, /* name= */ member.file().name(), items.size());
      this.kept = kept;
      this.key = kept == null ? "" : kept.key();
    }

    HeldFile file() {
      return Objects.requireNonNull(member.contents());
    }

    boolean repeats(Manifest.Entry other) {
      return other.key().equals(key)
          && ManifestFormat.areAlike(other.file(), member.file())
          && Objects.equals(other.tear(), entry().tear());
    }

    boolean isTorn() {
      return member.contents() instanceof TornFile;
    }

    Manifest.Entry entry() {
      if (kept != null) {
        return kept.withKey(key);
      }
      if (member.contents() == null) {
        return new Manifest.Entry(member.file(), "", 0, false);
      }
      Digest digest = file().digest().orElse(new Digest(0, List.of()));
      Instant modified = file().status().stat().modified();
      var contents = new Manifest.Contents(file().size(), modified, digest.checksum());
      return new Manifest.Entry(
          member.file().withContents(file().size(), digest.segments(), modified),
          key,
          digest.checksum(),
          file().isGrowing(),
          draft.logs.contains(member.file().name()),
          file().status().version(),
          file().home(),
          isTorn() ? draft.tears.ofChanging(file().name()) : draft.tears.ofResting(contents));
    }
  }

  /**
   * A generation before it is written.
   *
   * @param header without a pass
   * @param standIns the stored copies of names that the snapshot lacks, sorted
   */
  record Draft(
      Manifest.Header header,
      TreeSnapshot snapshot,
      Set<String> logs,
      List<Manifest.Entry> standIns,
      Tears tears) {}

  /** Files with the bytes of the stored entries are not sent. */
  Pass(Draft draft, List<Manifest.Entry> stored, PersistTarget target, Workers workers)
      throws IOException {
    this.name = TargetKeys.newPass(draft.header.generation());
    this.draft = draft;
    this.target = target;
    this.workers = workers;
    for (TreeSnapshot.Member member : draft.snapshot.members()) {
      items.add(new Item(member, null));
    }
    Set<String> kept = new HashSet<>();
    for (Manifest.Entry entry : draft.standIns) {
      String parent = ArchivePaths.parent(entry.name());
      if (draft.snapshot.hasDirectory(parent) || kept.contains(parent)) {
        kept.add(entry.name());
        items.add(new Item(new TreeSnapshot.Member(entry.file(), null), entry));
      }
    }
    items.sort(Comparator.comparing(item -> item.member.file().name()));
    reuse(stored);
  }

  String name() {
    return name;
  }

  long generation() {
    return draft.header.generation();
  }

  /** The same state under new keys, except for the files that are stored. */
  Pass again() throws IOException {
    return new Pass(draft, stored(), target, workers);
  }

  private void reuse(List<Manifest.Entry> stored) throws IOException {
    readLookalikes(stored);
    Map<Manifest.Contents, Map<String, String>> keys = new HashMap<>();
    for (Manifest.Entry entry : stored) {
      keys.computeIfAbsent(entry.contents(), any -> new HashMap<>(2))
          .putIfAbsent(entry.name(), entry.key());
    }
    for (Item item : files(one -> one.file().digest().isPresent())) {
      Map<String, String> byName = keys.get(item.entry().contents());
      if (byName != null) {
        item.key = byName.getOrDefault(item.file().name(), byName.values().iterator().next());
      }
    }
  }

  /** A file may have a new version and its old bytes. Reading it costs less than sending it. */
  private void readLookalikes(List<Manifest.Entry> stored) throws IOException {
    Set<String> present = Set.copyOf(versions().values());
    Set<Manifest.Contents> looks =
        stored.stream()
            .filter(entry -> !present.contains(entry.version()))
            .map(entry -> lookOf(entry.file()))
            .collect(Collectors.toSet());
    workers.forEach(
        files(item ->
            item.file().digest().isEmpty()
                && !item.isTorn()
                && looks.contains(lookOf(item.member.file()))),
        item -> item.file().reader().finish());
  }

  private static Manifest.Contents lookOf(ArchivedFile file) {
    return new Manifest.Contents(file.size(), file.modified(), 0);
  }

  /** By name, of the files that have one. */
  Map<String, String> versions() {
    return files(any -> true).stream()
        .map(item -> item.file().status())
        .filter(file -> !file.version().isEmpty())
        .collect(Collectors.toMap(FileStatus::name, FileStatus::version));
  }

  /** Whether a generation has this state already, with all its files. */
  boolean repeats(Manifest manifest) {
    List<Manifest.Entry> others = manifest.entries();
    return others.size() == items.size()
        && IntStream.range(0, items.size()).allMatch(at -> items.get(at).repeats(others.get(at)));
  }

  /**
   * Stores all files, and closes each as soon as it can. Those that programs may still change come
   * first, except for torn ones: those must not delay the checkpoint.
   *
   * @return false if a copier has not sent its files. It may still write their keys, so they need
   *     another pass
   */
  boolean store(Copiers copiers, Progress sent) throws IOException {
    List<Item> reused = items.stream().filter(item -> !item.key.isEmpty()).toList();
    files(item -> !item.key.isEmpty()).stream()
        .map(Item::file)
        .filter(HeldFile::isVerified)
        .forEach(HeldFile::close);
    writePlan();
    workers.forEach(
        files(item -> item.file() instanceof SampledFile),
        item -> {
          if (item.key.isEmpty()) {
            send(item, sent);
          } else if (!item.file().isVerified()) {
            finish(item, item.file().reader());
          }
        });
    sendVersioned(copiers, sent);
    if (!unsentVersioned().isEmpty()) {
      return false;
    }
    workers.forEach(files(Item::isTorn), item -> sendTorn(item, sent));
    if (target.hasLinks()) {
      workers.forEach(
          reused, item -> item.key = target.link(item.key, item.ownKey) ? item.ownKey : item.key);
    }
    setAccess();
    return true;
  }

  /** Also for reused files, whose sources may have been closed since they were sent. */
  private void setAccess() throws IOException {
    Map<String, EffectiveAccess> sources = EffectiveAccessTree.byName(described());
    Map<String, EffectiveAccess> byKey = new HashMap<>();
    for (Item item : Lists.only(items, one -> !one.key.isEmpty())) {
      String path = item.member.file().name();
      byKey.merge(
          item.key, sources.getOrDefault(path, EffectiveAccess.NOBODY), EffectiveAccess::and);
      if (item.key.equals(item.ownKey)) {
        TargetKeys.directoriesOf(item.key, path)
            .forEach((key, source) ->
                byKey.put(key, sources.getOrDefault(source, EffectiveAccess.NOBODY)));
      }
    }
    workers.forEach(byKey.entrySet(), one -> target.setAccess(one.getKey(), one.getValue()));
  }

  private List<Item> unsentVersioned() {
    return files(item -> item.key.isEmpty() && item.file() instanceof VersionedFile);
  }

  private void sendTorn(Item item, Progress sent) throws IOException {
    ((TornFile) item.file()).catchUp();
    send(item, sent);
  }

  private void sendVersioned(Copiers copiers, Progress sent) throws IOException {
    List<Item> missing = unsentVersioned();
    Map<String, List<Item>> unordered =
        missing.stream().collect(Collectors.groupingBy(item -> item.file().home()));
    unordered
        .entrySet()
        .removeIf(one -> copiers.order(one.getKey(), () -> orderOf(one.getValue())));
    workers.forEach(
        Lists.only(missing, item -> unordered.containsKey(item.file().home())),
        item -> send(item, sent));
    Map<String, Digest> done = copiers.await();
    for (Item item : missing) {
      Digest digest = done.get(item.file().name());
      if (digest != null && item.file() instanceof VersionedFile file) {
        file.onReadElsewhere(digest);
        file.close();
        item.key = item.ownKey;
        sent.bytes(file.size());
        sent.file(true);
      }
    }
  }

  private Mailbox.Order orderOf(List<Item> share) {
    return Mailbox.Order.of(
        TargetKeys.PLANS + name,
        share.stream().map(item -> item.entry().withKey(item.ownKey)).toList(),
        Map.of());
  }

  /** Lets a {@link Pruner} delete the files of this pass. Does nothing if the plan is there. */
  void writePlan() throws IOException {
    String keys =
        items.stream()
            .filter(item -> item.member.file().isFile())
            .filter(item -> target.hasLinks() || item.key.isEmpty() || item.key.equals(item.ownKey))
            .map(item -> item.member.file().size() + " " + item.ownKey + "\n")
            .collect(Collectors.joining());
    target.create(
        TargetKeys.PLANS + name, keys.getBytes(UTF_8), EffectiveAccessTree.ofListing(described()));
  }

  private List<ArchivedFile> described() {
    return items.stream().map(item -> item.member.file()).toList();
  }

  private void send(Item item, Progress sent) throws IOException {
    HeldFile.Reader reader = item.file().reader();
    Progress own = sent.part();
    try {
      target.write(item.ownKey, item.file().size(), new Sending(reader, own));
      finish(item, reader);
    } catch (IOException e) {
      sent.bytes(-own.bytes()); // the next attempt sends the file again
      throw e;
    }
    item.key = item.ownKey;
    sent.file(true);
  }

  private record Sending(HeldFile.Reader reader, Progress sent) implements PersistTarget.Source {
    @Override
    public void fill(ByteBuffer into, long offset) throws IOException {
      sent.bytes(into.remaining());
      reader.fill(into, offset);
    }

    @Override
    public boolean needsOrder() {
      return reader.needsOrder();
    }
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

  Manifest manifest() {
    return new Manifest(draft.header.withPass(name), items.stream().map(Item::entry).toList());
  }

  /** The files whose bytes are in the target so far. */
  List<Manifest.Entry> stored() {
    return files(item -> !item.key.isEmpty()).stream().map(Item::entry).toList();
  }
}
