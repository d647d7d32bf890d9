package io.regionfs.metaserver.state.records;

import com.google.protobuf.ByteString;
import io.regionfs.model.NewNamesPage;
import io.regionfs.proto.HiddenNameList;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;

/**
 * The names that programs have taken from an origin's inodes, by the directory of the writable
 * cache. No import brings them back; overlayfs calls them whiteouts. They end with the directory. A
 * directory whose attributes a program has changed is here too, even without a name.
 */
public final class HiddenNames {
  public static final ByteString OWN_RIGHTS = ByteString.copyFromUtf8(NewNamesPage.OWN_RIGHTS);

  private static final int NAMES_IN_A_RECORD = 1000;

  private final NavigableMap<Long, Names> byDirectory = new TreeMap<>();

  /** Of the checksums of all directories and names. */
  private long sum;

  private record Names(List<ByteString> inOrder, Set<ByteString> all) {}

  /** Whether a program has changed the directory in a way that its entries do not show. */
  public boolean has(long directory) {
    return byDirectory.containsKey(directory);
  }

  public boolean has(long directory, ByteString name) {
    Names names = byDirectory.get(directory);
    return names != null && names.all.contains(name);
  }

  /** Later names are added at the end. Valid until the next command. */
  public List<ByteString> of(long directory) {
    Names names = byDirectory.get(directory);
    return names == null ? List.of() : names.inOrder;
  }

  void add(long directory, List<ByteString> more) {
    Names names = byDirectory.get(directory);
    if (names == null) {
      names = new Names(new ArrayList<>(), new HashSet<>());
      byDirectory.put(directory, names);
      sum += print(directory, ByteString.EMPTY);
    }
    for (ByteString name : more) {
      if (names.all.add(name)) {
        names.inOrder.add(name);
        sum += print(directory, name);
      }
    }
  }

  void remove(long directory) {
    Names names = byDirectory.remove(directory);
    if (names != null) {
      sum -= print(directory, ByteString.EMPTY);
      names.inOrder.forEach(name -> sum -= print(directory, name));
    }
  }

  private static long print(long directory, ByteString name) {
    return new Fingerprint().add(directory).add(name).value();
  }

  /** A state without hidden names has the checksum that earlier releases gave it. */
  public void addTo(Fingerprint print) {
    if (!byDirectory.isEmpty()) {
      print.add(sum);
    }
  }

  public void checkInvariants(Inodes inodes) {
    byDirectory.forEach(
        (id, names) -> {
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
    byDirectory.forEach(
        (directory, names) -> {
          int count = names.inOrder.size();
          for (int first = 0; first == 0 || first < count; first += NAMES_IN_A_RECORD) {
            var some = names.inOrder.subList(first, Math.min(count, first + NAMES_IN_A_RECORD));
            records.add(
                HiddenNameList.newBuilder().setDirectory(directory).addAllNames(some).build());
          }
        });
    return records;
  }

  public void restore(HiddenNameList record) {
    add(record.getDirectory(), record.getNamesList());
  }
}
