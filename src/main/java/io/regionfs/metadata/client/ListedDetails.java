package io.regionfs.metadata.client;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.Metadata.DirectoryPage;
import io.regionfs.metadata.Metadata.Entry;
import io.regionfs.metadata.client.CachedInode.Xattr;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.SetXattr;
import io.regionfs.proto.XattrSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** What a page of a listing tells of its entries besides their attributes. */
final class ListedDetails {
  private record Xattrs(List<ByteString> names, Map<ByteString, Xattr> values) {}

  private final List<Xattrs> sets;
  private final List<InodeId> files;

  ListedDetails(io.regionfs.proto.DirectoryPage message, DirectoryPage page) {
    this.sets = message.getXattrSetsList().stream().map(ListedDetails::xattrs).toList();
    this.files =
        page.entries().stream()
            .filter(entry -> entry.type() == FileType.FILE)
            .map(Entry::inode)
            .toList();
  }

  private static Xattrs xattrs(XattrSet set) {
    return new Xattrs(
        List.copyOf(set.getNamesList()),
        set.getValuesList().stream()
            .collect(
                Collectors.toUnmodifiableMap(SetXattr::getName, one -> new Xattr(one.getValue()))));
  }

  void addTo(CachedInode cached, DirectoryEntry entry) {
    if (entry.getType() == io.regionfs.proto.FileType.FILE_TYPE_FILE) {
      cached.putListedWith(files);
    }
    if (!entry.getLinkTarget().isEmpty()) {
      cached.putLinkTarget(entry.getLinkTarget());
    }
    if (entry.getAttributes().getNoXattrs()) {
      cached.putXattrNames(List.of());
    }
    int number = entry.getXattrSet();
    if (number > 0 && number <= sets.size()) {
      cached.putListedXattrs(sets.get(number - 1).values());
      cached.putXattrNames(sets.get(number - 1).names());
    }
  }
}
