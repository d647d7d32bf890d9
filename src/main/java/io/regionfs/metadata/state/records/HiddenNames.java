package io.regionfs.metadata.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.NewNamesPage;
import io.regionfs.proto.HiddenNameList;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/**
 * The names that programs have taken from an origin's inodes, by the directory of the writable
 * cache. No import brings them back; overlayfs calls them whiteouts. They end with the directory. A
 * directory whose attributes a program has changed is here too, even without a name.
 */
public final class HiddenNames {
  public static final ByteString OWN_RIGHTS = ByteString.copyFromUtf8(NewNamesPage.OWN_RIGHTS);

  /** The version of {@link #OWN_RIGHTS}, which hides no inode. */
  public static final long NO_VERSION = 0;

  private static final int NAMES_IN_A_RECORD = 1000;

  private final NavigableMap<Long, Names> byDirectory = new TreeMap<>();

  /** Of the checksums of all directories and names. */
  private long sum;

  /**
   * @param versions the change time at the origin of the inode that has lost each name
   */
  private record Names(List<ByteString> inOrder, Map<ByteString, Long> versions) {}

  /** Whether a program has changed the directory in a way that its entries do not show. */
  public boolean has(long directory) {
    return byDirectory.containsKey(directory);
  }

  public boolean has(long directory, ByteString name) {
    Names names = byDirectory.get(directory);
    return names != null && names.versions.containsKey(name);
  }

  /** Later names are added at the end. Valid until the next command. */
  public List<ByteString> of(long directory) {
    Names names = byDirectory.get(directory);
    return names == null ? List.of() : names.inOrder;
  }

  /** The names of {@link #of} between two indexes, with their versions. */
  public HiddenNameList list(long directory, int from, int to) {
    HiddenNameList.Builder list = HiddenNameList.newBuilder().setDirectory(directory);
    Names names = byDirectory.get(directory);
    for (int i = from; names != null && i < to; i++) {
      ByteString name = names.inOrder.get(i);
      list.addNames(name).addVersions(Objects.requireNonNull(names.versions.get(name)));
    }
    return list.build();
  }

  void add(long directory, List<ByteString> more, long version) {
    Names names = namesOf(directory);
    for (ByteString name : more) {
      if (names.versions.putIfAbsent(name, version) == null) {
        names.inOrder.add(name);
        sum += print(directory, name, version);
      }
    }
  }

  private Names namesOf(long directory) {
    Names names = byDirectory.get(directory);
    if (names == null) {
      names = new Names(new ArrayList<>(), new HashMap<>());
      byDirectory.put(directory, names);
      sum += print(directory, ByteString.EMPTY, NO_VERSION);
    }
    return names;
  }

  void remove(long directory) {
    Names names = byDirectory.remove(directory);
    if (names != null) {
      sum -= print(directory, ByteString.EMPTY, NO_VERSION);
      names.versions.forEach((name, version) -> sum -= print(directory, name, version));
    }
  }

  private static long print(long directory, ByteString name, long version) {
    return new Fingerprint().add(directory).add(name).add(version).value();
  }

  /** A state without hidden names has the checksum that earlier releases gave it. */
  public void addTo(Fingerprint print) {
    if (!byDirectory.isEmpty()) {
      print.add(sum);
    }
  }

  public void checkInvariants(Inodes inodes) {
    byDirectory.forEach((id, names) -> {
      Directory directory = inodes.directory(id);
      assert CachedInodes.isCached(directory) : "names are hidden outside of a cache: " + id;
      for (ByteString name : names.inOrder) {
        Entry entry = directory.find(name);
        assert entry == null || !CachedInodes.isImported(inodes.of(entry))
            : "a hidden name shows the origin: " + name.toStringUtf8();
      }
    });
  }

  public List<HiddenNameList> records() {
    List<HiddenNameList> records = new ArrayList<>();
    byDirectory.forEach((directory, names) -> {
      int count = names.inOrder.size();
      for (int first = 0; first == 0 || first < count; first += NAMES_IN_A_RECORD) {
        records.add(list(directory, first, Math.min(count, first + NAMES_IN_A_RECORD)));
      }
    });
    return records;
  }

  public void restore(HiddenNameList record) {
    var _ = namesOf(record.getDirectory());
    for (int i = 0; i < record.getNamesCount(); i++) {
      add(record.getDirectory(), List.of(record.getNames(i)), record.getVersions(i));
    }
  }
}
