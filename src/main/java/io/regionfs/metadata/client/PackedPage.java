package io.regionfs.metadata.client;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.RegionStat;
import io.regionfs.base.model.Seal;
import io.regionfs.metadata.Metadata.Entry;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.client.CachedInode.Place;
import io.regionfs.metadata.client.CachedInode.Xattr;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.DirectoryPage;
import io.regionfs.proto.FileRights;
import io.regionfs.proto.KnownPage;
import io.regionfs.proto.SetXattr;
import io.regionfs.proto.XattrSet;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.RandomAccess;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A page of a listing in a few arrays: its entries, and the attributes and xattrs of its sealed
 * files. A file takes about 170 bytes and no object, so the garbage collector's work does not grow
 * with a data set.
 *
 * <p>It says nothing about leases: see {@link PackedFiles}. Safe for use by many threads; only
 * access times change.
 */
final class PackedPage extends AbstractList<Entry> implements RandomAccess {
  static final int ABSENT = -1;

  private static final int INODE = 0;
  private static final int COOKIE = 1;
  private static final int SHOWN_NUMBER = 2;
  private static final int SIZE = 3;
  private static final int ALLOCATED = 4;
  private static final int MTIME = 5;
  private static final int CTIME = 6;
  private static final int BTIME = 7;
  private static final int DATA_VERSION = 8;
  private static final int FIELDS = 9;

  /** Estimates for {@link #heapBytes}. */
  private static final int ENTRY_BYTES = (FIELDS + 4) * Long.BYTES;

  private static final int OBJECTS_BYTES = 500;

  /**
   * What many sealed files have in common.
   *
   * @param xattrNames null: not told
   * @param withValue the xattrs whose values follow the file's name
   */
  private record Shape(
      Attributes.Access access,
      int links,
      Attributes.ShownCtime shownCtime,
      Layout layout,
      @Nullable List<ByteString> xattrNames,
      List<ByteString> withValue) {}

  private final InodeId directory;
  private final long afterCookie;
  private final long print;
  private final long heapBytes;

  /** {@link #FIELDS} for each entry. */
  private final long[] numbers;

  private final AtomicLongArray accessTimes;
  private final FileType[] types;

  /** Null unless the entry is a sealed file. */
  private final @Nullable Shape[] shapes;

  /** For each entry its name and the values of its xattrs, each behind two bytes of length. */
  private final byte[] texts;

  private final int[] textStarts;

  /** A hash table with linear probing: the index of an entry plus 1, or 0. */
  private final int[] byName;

  private final List<InodeId> inodes =
      new AbstractList<>() {
        @Override
        public InodeId get(int index) {
          return new InodeId(inode(index));
        }

        @Override
        public int size() {
          return types.length;
        }
      };

  /**
   * @param entries those of the message
   */
  PackedPage(InodeId directory, long afterCookie, DirectoryPage message, List<Entry> entries) {
    int count = entries.size();
    this.directory = directory;
    this.afterCookie = afterCookie;
    this.print = message.getSealedPrint();
    this.numbers = new long[count * FIELDS];
    this.accessTimes = new AtomicLongArray(count);
    this.types = new FileType[count];
    this.shapes = new Shape[count];
    this.textStarts = new int[count];
    this.byName = new int[2 * count + 1];
    ByteArrayOutputStream text = new ByteArrayOutputStream();
    Map<Shape, Shape> distinct = new HashMap<>();
    Shape last = null;
    for (int i = 0; i < count; i++) {
      putEntry(i, entries.get(i), text);
      if (isPackable(message.getEntries(i))) {
        Shape shape = putFile(i, message, text);
        last = shape.equals(last) ? last : distinct.computeIfAbsent(shape, Function.identity());
        shapes[i] = last;
      }
    }
    this.texts = text.toByteArray();
    this.heapBytes =
        (long) count * ENTRY_BYTES + texts.length + (1L + distinct.size()) * OBJECTS_BYTES;
  }

  static boolean isPackable(DirectoryEntry entry) {
    var file = entry.getAttributes();
    return file.getSealed() && !file.getAtHome() && !file.getLacksStores();
  }

  private void putEntry(int index, Entry entry, ByteArrayOutputStream text) {
    numbers[index * FIELDS + INODE] = entry.inode().value();
    numbers[index * FIELDS + COOKIE] = entry.cookie();
    types[index] = entry.type();
    textStarts[index] = text.size();
    putText(entry.name().bytes(), text);
    int slot = slotOf(entry.name());
    while (byName[slot] != 0) {
      slot = (slot + 1) % byName.length;
    }
    byName[slot] = index + 1;
  }

  private Shape putFile(int index, DirectoryPage message, ByteArrayOutputStream text) {
    DirectoryEntry entry = message.getEntries(index);
    Attributes file = ProtoConversions.attributes(entry.getAttributes());
    int at = index * FIELDS;
    numbers[at + SHOWN_NUMBER] = file.shownNumber();
    numbers[at + SIZE] = file.size();
    numbers[at + DATA_VERSION] = file.storage().dataVersion();
    numbers[at + ALLOCATED] = file.allocatedBytes();
    numbers[at + MTIME] = ProtoConversions.nanos(entry.getAttributes().getMtime());
    numbers[at + CTIME] = ProtoConversions.nanos(entry.getAttributes().getCtime());
    numbers[at + BTIME] = ProtoConversions.nanos(entry.getAttributes().getBtime());
    accessTimes.set(index, ProtoConversions.nanos(entry.getAttributes().getAtime()));
    List<ByteString> names = null;
    List<ByteString> withValue = new ArrayList<>(1);
    if (entry.getXattrSet() > 0 && entry.getXattrSet() <= message.getXattrSetsCount()) {
      XattrSet set = message.getXattrSets(entry.getXattrSet() - 1);
      names = set.getNamesList();
      for (SetXattr xattr : set.getValuesList()) {
        withValue.add(xattr.getName());
        putText(xattr.getValue().toByteArray(), text);
      }
    }
    return new Shape(
        file.access(), file.links(), file.identity().shownCtime(), file.layout(), names, withValue);
  }

  /** A listing has no value of more than 4 KiB. */
  private static void putText(byte[] bytes, ByteArrayOutputStream text) {
    text.write(bytes.length >> Byte.SIZE);
    text.write(bytes.length);
    text.writeBytes(bytes);
  }

  private ByteBuffer textOf(int index) {
    return ByteBuffer.wrap(texts).position(textStarts[index]);
  }

  private static byte[] next(ByteBuffer text) {
    byte[] bytes = new byte[text.getChar()];
    text.get(bytes);
    return bytes;
  }

  /** Numbered names have adjacent hashes, which the factor spreads. */
  private int slotOf(Name name) {
    return ((name.hashCode() * 0x9E3779B9) >>> 1) % byName.length;
  }

  /** The index of the entry with this name, or {@link #ABSENT}. */
  int find(Name name) {
    byte[] wanted = name.bytes();
    for (int slot = slotOf(name); byName[slot] != 0; slot = (slot + 1) % byName.length) {
      int start = textStarts[byName[slot] - 1] + Character.BYTES;
      int end = start + Byte.toUnsignedInt(texts[start - 1]);
      if (Arrays.equals(texts, start, end, wanted, 0, wanted.length)) {
        return byName[slot] - 1;
      }
    }
    return ABSENT;
  }

  @Override
  public int size() {
    return types.length;
  }

  @Override
  public Entry get(int index) {
    return new Entry(
        Name.of(next(textOf(index))),
        inodes.get(index),
        types[index],
        numbers[index * FIELDS + COOKIE]);
  }

  InodeId directory() {
    return directory;
  }

  long afterCookie() {
    return afterCookie;
  }

  long heapBytes() {
    return heapBytes;
  }

  long inode(int index) {
    return numbers[index * FIELDS + INODE];
  }

  boolean hasFile(int index) {
    return shapes[index] != null;
  }

  /** Takes the access time of the same version of the file, if it is later. */
  void putAccessTime(int index, Attributes file) {
    if (file.ctime().equals(time(numbers[index * FIELDS + CTIME]))) {
      accessTimes.accumulateAndGet(
          index, ProtoConversions.nanos(ProtoConversions.time(file.atime())), Math::max);
    }
  }

  /** Adds all that is known of a sealed file. */
  void unpack(int index, CachedInode into) {
    Shape shape = Objects.requireNonNull(shapes[index]);
    int at = index * FIELDS;
    into.put(
        new Attributes(
            new Attributes.Identity(
                inodes.get(index),
                FileType.FILE,
                0,
                numbers[at + SHOWN_NUMBER],
                time(numbers[at + BTIME]),
                shape.shownCtime),
            shape.access,
            shape.links,
            new RegionStat(
                numbers[at + SIZE],
                numbers[at + ALLOCATED],
                time(numbers[at + MTIME]),
                time(numbers[at + CTIME])),
            time(accessTimes.get(index)),
            new Attributes.Storage(shape.layout, Seal.SEALED, false, numbers[at + DATA_VERSION])),
        FileRights.getDefaultInstance());
    ByteBuffer text = textOf(index);
    into.putPlace(new Place(directory, Name.of(next(text))));
    into.putListedWith(inodes);
    if (shape.xattrNames != null) {
      Map<ByteString, Xattr> values = new HashMap<>(2);
      shape.withValue.forEach(name -> values.put(name, new Xattr(ByteString.copyFrom(next(text)))));
      into.putListedXattrs(values);
      into.putXattrNames(shape.xattrNames);
    }
  }

  private static Instant time(long nanos) {
    return Instant.ofEpochSecond(0, nanos);
  }

  /** From this, the leader can tell whether the sealed files are still as they are here. */
  KnownPage known() {
    long sum = print;
    for (int i = 0; i < size(); i++) {
      sum += accessTimes.get(i);
    }
    return KnownPage.newBuilder().setLastCookie(get(size() - 1).cookie()).setPrint(sum).build();
  }
}
