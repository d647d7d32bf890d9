package io.regionfs.copy.persist;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.posix.FileStat;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.snapshot.FileStatus;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/** A directory in memory with its own clock. It shows what a mount would, and knows more. */
final class ModelDirectory {
  final NavigableMap<String, Node> nodes = new TreeMap<>();
  Instant now = Instant.ofEpochSecond(1_000_000);

  static final class Node {
    int type = FileStat.FILE;
    long size;
    boolean isOpen;
    Instant modified = Instant.EPOCH;
    Instant changed = Instant.EPOCH;
    int host;

    /** The save whose finished file this is; 0 for all others. Stored as its checksum. */
    long save;

    /** Whether programs store into it all the time, which changes no time. */
    boolean isMapped;
  }

  Node get(String name) {
    return Objects.requireNonNull(nodes.get(name), name);
  }

  void pass(long millis) {
    now = now.plusMillis(millis);
  }

  private void touch(Node node) {
    now = now.plusNanos(1000);
    node.modified = node.changed = now;
  }

  private Node make(String name, int type) {
    if (!nodes.containsKey(name)) {
      if (!name.isEmpty()) {
        touch(make(ArchivePaths.parent(name), FileStat.DIRECTORY));
      }
      nodes.put(name, new Node());
      get(name).type = type;
      touch(get(name));
    }
    return get(name);
  }

  void mkdir(String name) {
    touch(make(name, FileStat.DIRECTORY));
  }

  @CanIgnoreReturnValue
  Node write(String name, long size, boolean staysOpen) {
    Node node = make(name, FileStat.FILE);
    node.size = size;
    node.isOpen = staysOpen;
    node.save = 0;
    touch(node);
    return node;
  }

  /** The contents of a mapped file are the number of its rows. */
  void storeRow(String name, long size) {
    Node node = nodes.containsKey(name) ? get(name) : write(name, size, true);
    node.isOpen = true;
    node.isMapped = true;
    node.save++;
  }

  void append(String name, long bytes, boolean staysOpen) {
    write(name, make(name, FileStat.FILE).size + bytes, staysOpen);
  }

  void remove(String name) {
    if (nodes.keySet().removeIf(one -> ArchivePaths.isIn(one, name))) {
      touch(get(ArchivePaths.parent(name)));
    }
  }

  void rename(String from, String to) {
    for (String name : Lists.only(nodes.keySet(), one -> ArchivePaths.isIn(one, from))) {
      nodes.put(to + name.substring(from.length()), nodes.remove(name));
    }
    touch(get(ArchivePaths.parent(to)));
    get(to).changed = now;
  }

  /** What a program can read of a file. */
  record Content(long size, long save) {}

  Map<String, Content> contents() {
    Map<String, Content> all = new TreeMap<>();
    nodes.forEach((name, node) -> all.put(name, new Content(node.size, node.save)));
    return all;
  }

  List<FileStatus> statuses() {
    List<FileStatus> all = new ArrayList<>();
    nodes.forEach((name, node) -> {
      var stat =
          new FileStat(
              node.type, 0, 0, node.size, 0, 1, 2, 0, 0, 0, now, node.modified, node.changed);
      all.add(new FileStatus(name, stat, "", node.isOpen));
    });
    return all;
  }

  Manifest.Entry entry(String name, String pass, boolean isLog, Tears tears) {
    Node node = get(name);
    var file =
        new ArchivedFile(
            name,
            node.type,
            0,
            0,
            0,
            0,
            0,
            "",
            null,
            node.size,
            List.of(),
            null,
            node.modified,
            Map.of(),
            null);
    var contents = new Manifest.Contents(node.size, node.modified, node.save);
    var tear = node.isMapped ? tears.ofChanging(name) : tears.ofResting(contents);
    return new Manifest.Entry(
        file,
        TargetKeys.file(pass, name, 0),
        node.save,
        false,
        isLog,
        node.isOpen ? "" : "v",
        "",
        tear);
  }

  void load(List<Manifest.Entry> entries) {
    nodes.clear();
    mkdir("");
    entries.forEach(entry -> touch(make(entry.file().name(), entry.file().type())));
    for (Manifest.Entry entry : entries) {
      Node node = get(entry.file().name());
      node.size = entry.file().size();
      node.modified = entry.file().modified();
      node.save = entry.checksum();
    }
  }
}
