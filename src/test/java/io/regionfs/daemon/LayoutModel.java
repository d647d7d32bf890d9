package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFile.O_TRUNC;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.FormatMethod;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.daemon.ModelFile.Place;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.fs.FileSystem;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** The steps of {@link LayoutModelTest}, and what has to hold after each. */
final class LayoutModel {
  private static final int HOSTS = 5;
  private static final int MOST_FILES = 5;
  private static final int STRIPE_BYTES = 64 << 10;
  private static final long QUOTA_BYTES = 3 << 20;
  private static final long SCARCE_BYTES = 2 << 20;
  private static final long AMPLE_BYTES = 64 << 20;

  /**
   * What new files get. The lowest five bits of a seed choose it.
   *
   * @param scarce whether hosts get full, so that files move or go on in further parts
   */
  record Setting(
      boolean copies, boolean stripes, boolean quota, boolean delegation, boolean scarce) {
    static Setting of(long seed) {
      return new Setting(
          (seed & 1) != 0, (seed & 2) != 0, (seed & 4) != 0, (seed & 8) != 0, (seed & 16) != 0);
    }
  }

  private final SimulatedCluster cluster;
  private final Setting setting;
  private final SplittableRandom seeds;
  private final List<ModelFile> files = new ArrayList<>();
  private final List<InodeId> directories = new ArrayList<>();
  private final InodeId top;

  /** A new one for each step, so that a step with another outcome leaves the later ones alone. */
  private SplittableRandom random;

  /** Where the program runs. It seldom changes, so directories stay delegated for a while. */
  private NodeHost here;

  /** The host whose node and lease have ended. */
  private @Nullable NodeHost away;

  private int names;

  LayoutModel(SimulatedCluster cluster, long seed) {
    this.cluster = cluster;
    setting = Setting.of(seed);
    seeds = new SplittableRandom(seed);
    random = seeds.split();
    cluster.addAll(
        HOSTS,
        setting.scarce ? SCARCE_BYTES : AMPLE_BYTES,
        setting.delegation ? new String[0] : new String[] {"dirsync"});
    here = cluster.running().get(0);
    top = here.files().makeDirectory(InodeId.ROOT, Name.of("top"), 0777, CALLER).inode();
    if (setting.copies) {
      setAttribute(top, "replicas", "2");
    }
    if (setting.stripes) {
      setAttribute(top, "stripe", (setting.copies ? 2 : 3) + "x64K");
    }
    here.files().sync();
    if (setting.quota) {
      var limits = new QuotaMessages.SetLimits(1000L, QUOTA_BYTES, null, top.value());
      assertThat(cluster.operator().quotas().set(limits).unaware()).isEmpty();
    }
    directories.add(top);
  }

  @FormatMethod
  private void note(String format, Object... arguments) {
    cluster.tell(here + ": " + String.format(format, arguments));
  }

  private void noteOutcome(Object outcome) {
    cluster.tell("  -> " + outcome);
  }

  void step() {
    random = seeds.split();
    if (random.nextInt(4) == 0) {
      here = any(cluster.running());
    }
    lookUpDirectories(here);
    int choice = random.nextInt(100);
    List<ModelFile> usable = usable(here);
    if (usable.isEmpty() || choice < 8) {
      create(random.nextInt(3) == 0);
    } else if (choice < 78) {
      useBytes(any(usable));
    } else if (choice < 86) {
      changeName(any(usable));
    } else if (choice < 94) {
      changeLayout(any(usable));
    } else if (choice < 96) {
      checkAtRest();
    } else {
      endHost(random.nextBoolean() ? here : any(cluster.running()));
    }
  }

  private <T> T any(List<T> choices) {
    return choices.get((int) (random.nextDouble() * choices.size()));
  }

  private List<ModelFile> usable(NodeHost host) {
    return files(file -> file.place != null || file.descriptors.containsKey(host));
  }

  private List<ModelFile> files(Predicate<ModelFile> wanted) {
    return files.stream().filter(wanted).toList();
  }

  // ---- names

  private void create(boolean inNewDirectory) {
    if (files.size() >= MOST_FILES) {
      remove(any(files));
    }
    if (inNewDirectory) {
      Name name = Name.of("d" + directories.size());
      note("mkdir %s", name);
      directories.add(here.files().makeDirectory(top, name, 0777, CALLER).inode());
    }
    Place place = new Place(directories.getLast(), Name.of("f" + names++));
    note("create %s", place.name());
    FileSystem.Created created =
        here.files().create(place.directory(), place.name(), 0666, O_RDWR, CALLER);
    ModelFile file = new ModelFile(created.attributes().inode(), place);
    noteOutcome(file + " " + text(created.attributes().layout()));
    files.add(file);
    file.descriptors.put(here, created.file());
    if (!setting.scarce) {
      assertThat(created.attributes().layout().isStriped()).isEqualTo(setting.stripes);
      assertThat(created.attributes().layout().wanted()).isEqualTo(setting.copies ? 2 : 1);
    }
    if (random.nextInt(4) != 0) {
      write(file, 0, false);
    }
    if (random.nextInt(4) != 0) {
      close(file, here);
    }
  }

  private void changeName(ModelFile file) {
    Place old = file.place;
    if (old == null || random.nextInt(3) == 0) {
      unlink(file);
      return;
    }
    ModelFile replaced = any(files);
    Place next =
        replaced.equals(file) || replaced.place == null || random.nextBoolean()
            ? new Place(any(directories), Name.of("f" + names++))
            : replaced.place;
    note("rename %s to %s", file, next.name());
    here.files().rename(old.directory(), old.name(), next.directory(), next.name(), 0);
    if (next.equals(replaced.place)) {
      replaced.place = null;
    }
    file.place = next;
    forgetUnused();
    file.check(here);
  }

  private void unlink(ModelFile file) {
    if (file.place != null) {
      note("unlink %s", file);
      here.files().unlink(file.place.directory(), file.place.name());
      file.place = null;
      forgetUnused();
    }
  }

  private void remove(ModelFile file) {
    unlink(file);
    List.copyOf(file.descriptors.keySet()).forEach(host -> close(file, host));
  }

  private void close(ModelFile file, NodeHost host) {
    cluster.tell(host + ": close " + file);
    file.close(host);
    forgetUnused();
  }

  private void forgetUnused() {
    files.removeIf(file -> file.place == null && file.descriptors.isEmpty());
  }

  // ---- bytes

  private void useBytes(ModelFile file) {
    lookUp(file);
    int offset = offset(file);
    switch (random.nextInt(14)) {
      case 0, 1, 2 -> write(file, offset, false);
      case 3, 4 -> write(file, file.image.size(), true);
      case 5, 6 -> {
        note("truncate %s to %d", file, offset);
        change(file, file.image.truncate(offset), () -> file.truncate(here, offset));
      }
      case 7, 8, 9 -> allocate(file, any(List.of(FallocateMode.values())), offset, length());
      case 10 -> {
        note("seek in %s from %d", file, offset);
        look(file, () -> file.checkSeek(here, offset));
      }
      case 11 -> {
        int length = length();
        note("read %s at %d, %d bytes", file, offset, length);
        look(file, () -> file.checkRead(here, offset, length));
      }
      default -> openOrClose(file);
    }
  }

  /** Often at or next to the end of the file, of a stripe or of a page. */
  private int offset(ModelFile file) {
    int size = file.image.size();
    int anywhere = random.nextInt(Math.min(size, 3 << 20) + 3 * STRIPE_BYTES);
    int edge =
        switch (random.nextInt(6)) {
          case 0 -> 0;
          case 1 -> size;
          case 2 -> anywhere / STRIPE_BYTES * STRIPE_BYTES;
          case 3 -> anywhere / FileImage.PAGE * FileImage.PAGE;
          default -> anywhere;
        };
    return Math.max(0, edge + (random.nextBoolean() ? 0 : random.nextInt(-2, 3)));
  }

  private int length() {
    return switch (random.nextInt(setting.scarce ? 7 : 5)) {
      case 0 -> 1 + random.nextInt(100);
      case 1 -> 1 + random.nextInt(2 * FileImage.PAGE);
      case 2 -> STRIPE_BYTES * (1 + random.nextInt(3));
      case 3 -> 1 + random.nextInt(4 * STRIPE_BYTES);
      default -> ModelFile.REQUEST_BYTES - random.nextInt(ModelFile.REQUEST_BYTES / 2);
    };
  }

  private void write(ModelFile file, int offset, boolean append) {
    byte[] bytes = new byte[length()];
    random.split().nextBytes(bytes);
    note("%s %s at %d, %d bytes", append ? "append to" : "write", file, offset, bytes.length);
    change(
        file,
        file.image.write(offset, bytes),
        () -> file.write(here, append ? 0 : offset, bytes, append));
  }

  private void allocate(ModelFile file, FallocateMode mode, int offset, int length) {
    note("%s %s at %d, %d bytes", mode, file, offset, length);
    change(
        file,
        file.image.allocate(mode, offset, length),
        () -> file.use(here, O_RDWR, open -> open.allocate(mode, offset, length)));
  }

  private void openOrClose(ModelFile file) {
    if (file.descriptors.containsKey(here)) {
      close(file, here);
      return;
    }
    boolean truncates = random.nextInt(4) == 0;
    int flags = O_RDWR | (truncates ? O_TRUNC : 0);
    note("open %s%s", file, truncates ? " with O_TRUNC" : "");
    change(
        file,
        truncates ? file.image.truncate(0) : file.image,
        () -> file.descriptors.put(here, here.files().open(file.inode, flags, CALLER)));
  }

  /** Makes a change. It may fail only for a reason that the model knows, and only as a whole. */
  private void change(ModelFile file, FileImage next, Runnable call) {
    long least = sum(FileImage::leastMemory) - file.image.leastMemory() + next.leastMemory();
    long most = sum(FileImage::mostMemory) - file.image.mostMemory() + next.mostMemory();
    try {
      call.run();
      file.image = next;
      assertThat(setting.quota && least > QUOTA_BYTES).as("beyond the quota").isFalse();
    } catch (FsException e) {
      noteOutcome(e.getMessage());
      if (e.errno() == Errno.EIO && needsAbsentHost(file)) {
        comeBack();
        acceptPartOf(file, next);
      } else if (!isShort(e.errno(), most)) {
        throw e;
      } else if (layout(file).hasSeveralParts()) {
        file.image = file.image.withoutRoomFor(next);
      }
    }
    NodeHost reader = random.nextInt(4) == 0 && file.place != null ? any(cluster.running()) : here;
    lookUpDirectories(reader);
    if (away != null && layout(file).part(0).upToDate().equals(List.of(away.id()))) {
      // Without its home, stat shows the size that was committed last.
      look(file, () -> file.checkRead(reader, 0, file.image.size() + 1));
    } else {
      look(file, () -> file.check(reader));
    }
  }

  /** A host that is away keeps the allowances of its files. */
  private boolean isShort(Errno errno, long needed) {
    return errno == Errno.ENOSPC
        ? setting.scarce
        : errno == Errno.EDQUOT && setting.quota && (needed > QUOTA_BYTES || away != null);
  }

  /**
   * A change that needs an absent host leaves the size. It may have overwritten or zeroed the bytes
   * of the other hosts, so the file begins anew once that is checked.
   */
  private void acceptPartOf(ModelFile file, FileImage next) {
    FileImage old = file.image;
    byte[] found = file.read(here, 0, Math.max(old.size(), next.size()) + 1);
    if (found.length != old.size() && found.length == next.size()) {
      file.image = next; // whoever came next has finished it
      return;
    }
    assertThat(found.length).as("size after the failure").isEqualTo(old.size());
    assertThat(old.firstInNeither(next, found)).as("offset of a foreign byte").isNegative();
    note("truncate %s to 0", file);
    file.truncate(here, 0);
    file.image = FileImage.EMPTY;
  }

  private void look(ModelFile file, Runnable check) {
    try {
      check.run();
    } catch (FsException e) {
      if (e.errno() != Errno.EIO || !needsAbsentHost(file)) {
        throw e;
      }
    }
  }

  private long sum(ToLongFunction<FileImage> memory) {
    return files.stream().map(file -> file.image).mapToLong(memory).sum();
  }

  // ---- layouts

  private Layout layout(ModelFile file) {
    NodeHost asker = file.place == null ? file.descriptors.keySet().iterator().next() : here;
    lookUp(file);
    return asker.metadata().attributes(file.inode).layout();
  }

  /** As a kernel does before it uses an inode. This recalls another host's directory. */
  private void lookUp(ModelFile file) {
    lookUpDirectories(here);
    if (file.place != null) {
      var _ = here.files().inodeOf(file.place.directory(), file.place.name());
    }
  }

  private void lookUpDirectories(NodeHost host) {
    for (int i = 1; i < directories.size(); i++) {
      var _ = host.files().inodeOf(top, Name.of("d" + i));
    }
  }

  private void changeLayout(ModelFile file) {
    if (random.nextInt(3) == 0) {
      setReplicas(file, 1 + random.nextInt(3));
    } else {
      move(file);
    }
    file.check(here);
  }

  private void setReplicas(ModelFile file, int wanted) {
    Layout layout = layout(file);
    note("set the replicas of %s %s to %d", file, text(layout), wanted);
    try {
      setAttribute(file.inode, "replicas", Integer.toString(wanted));
      assertThat(layout(file).wanted()).isEqualTo(wanted);
    } catch (FsException e) {
      noteOutcome(e.getMessage());
      if (e.errno() != Errno.EINVAL || layout.parts().size() * wanted <= HOSTS) {
        throw e;
      }
      assertThat(layout(file).wanted()).isEqualTo(layout.wanted());
    }
  }

  private void move(ModelFile file) {
    awaitBackups(file);
    Layout before = layout(file);
    NodeHost from = cluster.host(any(any(before.parts()).upToDate()));
    List<NodeHost> others =
        cluster.running().stream().filter(host -> before.partOf(host.id()) < 0).toList();
    if (others.isEmpty()) {
      return;
    }
    NodeHost to = any(others);
    note("move %s %s from %s to %s", file, text(before), from, to);
    here.files().sync();
    String failure = cluster.operator().move(file.inode, from, to);
    noteOutcome(failure + " " + text(layout(file)));
    if (!setting.scarce) {
      assertThat(failure).isEmpty();
      cluster.eventually(
          () -> assertThat(layout(file).hosts()).contains(to.id()).doesNotContain(from.id()));
    }
  }

  private void setAttribute(InodeId inode, String name, String value) {
    here.files()
        .setXattr(
            inode, ("user.regionfs." + name).getBytes(UTF_8), value.getBytes(UTF_8), 0, CALLER);
  }

  /** Waits until a file has as many backups as it wants and can get. */
  private void awaitBackups(ModelFile file) {
    if (setting.scarce || file.image.size() == 0) {
      return;
    }
    cluster.eventually(() -> {
      Layout layout = layout(file);
      assertThat(layout.parts().stream().mapToInt(part -> part.upToDate().size()).sum())
          .as("up-to-date hosts of %s %s", file, text(layout))
          .isEqualTo(Math.min(HOSTS, layout.parts().size() * layout.wanted()));
    });
  }

  private String text(Layout layout) {
    List<String> parts = new ArrayList<>();
    for (ReplicaSet part : layout.parts()) {
      parts.add(
          (part.start() == 0 ? "" : "from " + part.start() + " ")
              + String.join("+", part.upToDate().stream().map(this::name).toList())
              + String.join("", part.syncing().stream().map(id -> "~" + name(id)).toList()));
    }
    return parts.toString();
  }

  private String text(ModelFile file) {
    return file + " " + text(layout(file)) + " " + file.image.leastMemory();
  }

  private String name(NodeId host) {
    return cluster.host(host).name;
  }

  // ---- hosts

  private void endHost(NodeHost victim) {
    here = victim;
    lookUpDirectories(here);
    if (random.nextBoolean()) {
      create(true); // so that the service does not know everything yet
    }
    switch (random.nextInt(4)) {
      case 0 -> {
        note("killed, and started again");
        kill(victim);
        cluster.startAgain(victim);
      }
      case 1 -> {
        note("unmounted, and started again");
        files(file -> file.descriptors.containsKey(victim)).forEach(file -> close(file, victim));
        victim.stop();
        cluster.startAgain(victim);
      }
      case 2 -> goAway(victim);
      default -> losePower(victim);
    }
    onRestart();
    checkAll();
  }

  private void onRestart() {
    for (ModelFile file : files) {
      FileImage next = file.image.afterRestart();
      file.mayLoseReservation |= next.leastMemory() < file.image.leastMemory();
      file.image = next;
    }
  }

  private void kill(NodeHost victim) {
    victim.kill();
    files.forEach(file -> file.descriptors.remove(victim));
    forgetUnused();
  }

  private NodeHost anyBut(NodeHost host) {
    return any(cluster.running().stream().filter(other -> !other.equals(host)).toList());
  }

  /**
   * Goes on at another host. The victim's directories would fail every call, so that host recalls
   * them, unless the victim's journal has backups. Scarce hosts have no room for those.
   */
  private void leave(NodeHost victim) {
    here = anyBut(victim);
    if (setting.copies && !setting.scarce) {
      return;
    }
    lookUpDirectories(here);
    directories.forEach(directory -> here.files().attributes(directory));
    usable(here).forEach(file -> file.check(here));
  }

  private void goAway(NodeHost victim) {
    for (ModelFile file : files) {
      awaitBackups(file);
    }
    leave(victim);
    note("%s is killed, and its lease ends", victim);
    kill(victim);
    cluster.awaitLeaseEnd(victim);
    away = victim;
    for (int i = 0; i < 4 && away != null && !usable(here).isEmpty(); i++) {
      useBytes(any(usable(here)));
    }
    comeBack();
  }

  private void comeBack() {
    if (away != null) {
      note("%s starts again", away);
      cluster.startAgain(away);
      onRestart();
      away = null;
    }
  }

  private boolean needsAbsentHost(ModelFile file) {
    return away != null && isOnlyAt(away, file);
  }

  private boolean isOnlyAt(NodeHost host, ModelFile file) {
    return layout(file).parts().stream()
        .anyMatch(part -> part.upToDate().equals(List.of(host.id())));
  }

  /** Files with backups survive. Others give EIO for what is gone, and can be removed. */
  private void losePower(NodeHost victim) {
    for (ModelFile file : files) {
      awaitBackups(file);
    }
    List<ModelFile> lost = files(file -> isOnlyAt(victim, file));
    leave(victim);
    boolean late = random.nextBoolean();
    note("%s loses power with %s, and is back %s its lease", victim, lost, late ? "after" : "in");
    kill(victim);
    victim.loseMemory();
    if (late) {
      cluster.awaitLeaseEnd(victim);
    }
    cluster.startAgain(victim);
    here = any(cluster.running());
    lookUpDirectories(here);
    for (ModelFile file : lost) {
      if (usable(here).contains(file) && file.image.size() > 0) {
        note("read lost %s", file);
        try {
          file.checkRead(here, 0, file.image.size());
        } catch (FsException e) {
          assertThat(e.errno()).as(e.getMessage()).isEqualTo(Errno.EIO);
        }
      }
      remove(file);
    }
  }

  // ---- counts

  private void checkAll() {
    here = any(cluster.running());
    note("read all files");
    lookUpDirectories(here);
    usable(here).forEach(file -> file.check(here));
  }

  /** Closes all files. Then hosts, files and the quota count just the pages of the model. */
  void checkAtRest() {
    for (NodeHost host : cluster.running()) {
      files(file -> file.descriptors.containsKey(host)).forEach(file -> close(file, host));
    }
    files.forEach(file -> file.image = file.image.closed());
    checkAll();
    note("count memory");
    for (ModelFile file : files) {
      if (file.mayLoseReservation) {
        file.use(here, O_RDWR, open -> {}); // only a writer's close updates st_blocks
      }
      awaitBackups(file);
      if (layout(file).isReplicated() && file.image.size() > 0) {
        assertThat(cluster.operator().differentBackups(file.inode))
            .as("backups of %s", file)
            .isZero();
      }
    }
    cluster.eventually(this::checkMemory);
    if (setting.quota) {
      cluster.eventually(this::checkQuota);
    }
  }

  private long shownMemory(ModelFile file) {
    return here.files().attributes(file.inode).allocatedBytes();
  }

  private void checkMemory() {
    long least = 0;
    long most = 0;
    for (ModelFile file : files) {
      Layout layout = layout(file);
      assertThat(shownMemory(file))
          .as("memory of %s", text(file))
          .isBetween(file.image.leastMemory(), file.image.mostMemory());
      var hosts = layout.parts().stream().mapToInt(part -> part.upToDate().size());
      var range = hosts.summaryStatistics();
      least += range.getMin() * file.image.leastMemory();
      most += range.getMax() * file.image.mostMemory();
    }
    List<Long> lent =
        cluster.running().stream().map(host -> host.lent().status().allocatedBytes()).toList();
    assertThat(lent.stream().mapToLong(Long::longValue).sum())
        .as("memory of the hosts %s, with %s", lent, files.stream().map(this::text).toList())
        .isBetween(least, most);
  }

  private void checkQuota() {
    QuotaMessages.Quota quota = cluster.operator().quotas().list().quotas().get(0);
    assertThat(quota.bytes())
        .as("bytes of the quota")
        .isEqualTo(files.stream().mapToLong(this::shownMemory).sum());
    assertThat(quota.files())
        .as("files of the quota")
        .isEqualTo(files.size() + directories.size() - 1);
    QuotaMessages.Checked checked = cluster.operator().checkQuotas();
    assertThat(checked.right()).as("%s", checked).isTrue();
  }

  /** Removes everything. No host and no quota may count anything then. */
  void finish() {
    checkAtRest();
    List.copyOf(files).forEach(this::remove);
    while (directories.size() > 1) {
      directories.removeLast();
      here.files().rmdir(top, Name.of("d" + directories.size()));
    }
    checkAtRest();
    for (NodeHost host : cluster.running()) {
      cluster.eventually(
          () -> assertThat(host.lent().status().regions()).as("regions of %s", host).isZero());
    }
  }
}
