package io.regionfs.metadata.state.records;

import io.regionfs.proto.Export;
import io.regionfs.proto.Exporter;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The files that exist only as long as a process at their home, with their names. There are few of
 * them, so the start of a snapshot copies them all. Their names are not copied, because the
 * snapshot contains them with their directories.
 */
public final class Exports {
  private final TreeMap<Long, Exported> byInode = new TreeMap<>();

  /** A name of an exported file. */
  public record Place(long directory, Entry entry) {
    private static final Comparator<Place> ORDER =
        Comparator.comparingLong(Place::directory).thenComparingLong(place -> place.entry.cookie());
  }

  /** A file that exists only as long as a process at its home. */
  public static final class Exported {
    private final long inode;
    private final int home;
    private final Exporter exporter;
    private final NavigableSet<Place> names = new TreeSet<>(Place.ORDER);
    private boolean ended;

    private Exported(long inode, int home, Exporter exporter) {
      this.inode = inode;
      this.home = home;
      this.exporter = exporter;
    }

    public long inode() {
      return inode;
    }

    public boolean isEnded() {
      return ended;
    }

    public void end() {
      ended = true;
    }

    /** The names in an order that is the same at every replica. */
    public List<Place> names() {
      return List.copyOf(names);
    }

    public Export record() {
      return Export.newBuilder()
          .setInode(inode)
          .setHome(home)
          .setExporter(exporter)
          .setEnded(ended)
          .build();
    }
  }

  /** Adds a file. The caller reports its names to {@link #entered}. */
  public void add(long inode, int home, Exporter exporter) {
    byInode.put(inode, new Exported(inode, home, exporter));
  }

  public void restore(Export record) {
    Exported exported = new Exported(record.getInode(), record.getHome(), record.getExporter());
    exported.ended = record.getEnded();
    byInode.put(record.getInode(), exported);
  }

  /** The file no longer depends on a process, or was removed. */
  public void remove(long inode) {
    byInode.remove(inode);
  }

  public @Nullable Exported find(long inode) {
    return byInode.isEmpty() ? null : byInode.get(inode);
  }

  public void entered(Directory directory, Entry entry) {
    Exported exported = find(entry.inode);
    if (exported != null) {
      exported.names.add(new Place(directory.id, entry));
    }
  }

  /** To be called before an entry is removed or gets another inode. */
  void struck(Directory directory, Entry entry) {
    Exported exported = find(entry.inode);
    if (exported != null) {
      exported.names.remove(new Place(directory.id, entry));
    }
  }

  /**
   * The files at this home that have not ended and whose numbers are larger than {@code after}, in
   * ascending order.
   */
  public List<Exported> at(int home, long after, int most) {
    return byInode.tailMap(after, false).values().stream()
        .filter(exported -> exported.home == home && !exported.ended)
        .limit(most)
        .toList();
  }

  public List<Long> endedWithNames() {
    return byInode.values().stream()
        .filter(exported -> exported.ended && !exported.names.isEmpty())
        .map(Exported::inode)
        .toList();
  }

  public Collection<Export> records() {
    return byInode.values().stream().map(Exported::record).toList();
  }

  public void addTo(Fingerprint print) {
    byInode.forEach((inode, exported) ->
        print
            .add(inode)
            .add(exported.home)
            .add(exported.exporter.getPid())
            .add(exported.exporter.getStart())
            .add(exported.ended));
  }
}
