package io.regionfs.simulation;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * A file whose bytes, size, mode, owner, ACL and name one program at a time changes. Each change
 * stores its own number. Whoever has seen a change, or its return, must see all earlier ones.
 */
final class VisitedFile {
  private static final byte[] ACL = "system.posix_acl_access".getBytes(StandardCharsets.UTF_8);
  private static final Caller ROOT = new Caller(0, 0, 0);
  private static final int SET_USER_ID = 04000;

  /** A number has to fit into the permission bits. */
  private static final int MOST_CHANGES = 0777;

  private enum Field {
    BYTES,
    SIZE,
    OWNER,
    PLACE,
    MODE,
    ACL
  }

  /**
   * @param path the names from the root to the directory
   */
  record Place(List<Name> path, Name name) {}

  private final Scheduler scheduler;
  private final String label;
  private final InodeId inode;

  /** An ACL changes the mode, so a file gets only one of them. */
  private final List<Field> fields;

  /** By their numbers. The first is the creation. */
  private final List<Field> changes = new ArrayList<>(List.of(Field.PLACE));

  private final TreeMap<Integer, Place> places = new TreeMap<>();
  private int returned;

  /** Stays so after an unknown outcome. */
  private boolean changing;

  /** Makes the file at the program's host. */
  VisitedFile(Program program, Place place, Scheduler scheduler) {
    this.scheduler = scheduler;
    label = place.name.toString();
    fields =
        List.of(
            Field.BYTES,
            Field.SIZE,
            Field.OWNER,
            Field.PLACE,
            scheduler.oneIn(3) ? Field.ACL : Field.MODE);
    places.put(0, place);
    FileSystem calls = program.node.calls();
    FileSystem.Created made =
        calls.create(walk(program, place.path), place.name, SET_USER_ID, Program.O_RDWR, ROOT);
    inode = made.attributes().inode();
    try (OpenFile file = made.file()) {
      program.write(file, 0, (int) sizeOf(0), 0, false);
    }
    calls.sync();
    scheduler.story.tell(label, program + " has made " + label + " as " + inode);
  }

  static InodeId walk(Program program, List<Name> path) {
    InodeId reached = InodeId.ROOT;
    for (Name name : path) {
      reached = program.node.calls().inodeOf(reached, name);
    }
    return reached;
  }

  private static long sizeOf(int number) {
    return Long.BYTES * (MOST_CHANGES + 1L - number);
  }

  Place place() {
    return places.lastEntry().getValue();
  }

  boolean mayChange() {
    return !changing && changes.size() < MOST_CHANGES;
  }

  /**
   * Changes any field, and then writes.
   *
   * @param target the directory for a rename
   */
  void change(Program program, List<Name> target) {
    changing = true;
    for (Field field : List.of(scheduler.oneOf(fields), Field.BYTES)) {
      if (find(program) < returned(Field.PLACE)) {
        check(program);
        return;
      }
      int number = changes.size();
      changes.add(field);
      scheduler.story.tell(label, program + " " + label + ": " + field + " " + number + " ...");
      change(program, field, number, target);
      returned = number;
    }
    changing = false;
  }

  private void change(Program program, Field field, int number, List<Name> target) {
    FileSystem calls = program.node.calls();
    switch (field) {
      case BYTES -> {
        try (OpenFile file = calls.open(inode, Program.O_RDWR, Program.CALLER)) {
          file.kill(AttributeChange.Kill.ALL, Program.CALLER);
          program.write(file, 0, Long.BYTES, number, false);
        }
      }
      case SIZE ->
          calls.setAttributes(
              inode, new AttributeChange(null, null, null, sizeOf(number), null, null));
      case OWNER ->
          calls.setAttributes(inode, new AttributeChange(null, number, null, null, null, null));
      case MODE ->
          calls.setAttributes(
              inode, new AttributeChange(SET_USER_ID | number, null, null, null, null, null));
      case ACL -> calls.setXattr(inode, ACL, aclFor(number), 0, ROOT);
      case PLACE -> {
        Place from = place();
        Place to = new Place(target, Name.of(label + "." + number));
        places.put(number, to);
        calls.rename(walk(program, from.path), from.name, walk(program, to.path), to.name, 0);
      }
    }
  }

  /** Entries for the owner, this user, the group, the mask and others. */
  private static byte[] aclFor(int user) {
    ByteBuffer acl = ByteBuffer.allocate(44).order(ByteOrder.LITTLE_ENDIAN).putInt(2);
    for (int tag : List.of(1, 2, 4, 16, 32)) {
      acl.putShort((short) tag).putShort((short) 0).putInt(tag == 2 ? user : -1);
    }
    return acl.array();
  }

  private int userInAcl(FileSystem calls) {
    return calls.xattrNames(inode).stream().anyMatch(name -> Arrays.equals(name, ACL))
        ? ByteBuffer.wrap(calls.xattr(inode, ACL)).order(ByteOrder.LITTLE_ENDIAN).getInt(16)
        : 0;
  }

  /**
   * The number of the place at which a path leads to the file; -1: none does. It follows renames.
   */
  private int find(Program program) {
    for (Integer at = returned(Field.PLACE); at != null; at = places.higherKey(at)) {
      Place place = Objects.requireNonNull(places.get(at));
      try {
        if (program.node.calls().inodeOf(walk(program, place.path), place.name).equals(inode)) {
          return at;
        }
      } catch (FsException e) {
        if (e.errno() != Errno.ENOENT) {
          throw e;
        }
      }
    }
    return -1;
  }

  private int returned(Field field) {
    return lastChangeOf(field, returned);
  }

  private int lastChangeOf(Field field, int upTo) {
    return Math.max(0, changes.subList(0, upTo + 1).lastIndexOf(field));
  }

  /** Reaches the file by its path, sometimes locks it, and reads the bytes before all else. */
  void check(Program program) {
    FileSystem calls = program.node.calls();
    int before = returned;
    var _ = find(program);
    Map<Field, Integer> seen = new EnumMap<>(Field.class);
    int written;
    try (OpenFile file = calls.open(inode, Program.O_RDONLY, ROOT)) {
      if (scheduler.oneIn(3)) {
        file.lock(
            new LockRequest(
                scheduler.moment(), true, LockRequest.Kind.EXCLUSIVE, 0, Long.MAX_VALUE, 1),
            true);
      }
      long[] words = program.read(file, 0, (int) sizeOf(0));
      written = (int) words[0];
      seen.put(Field.BYTES, written);
      seen.put(Field.SIZE, MOST_CHANGES + 1 - program.read(file, 0, (int) sizeOf(0)).length);
    }
    Attributes found = calls.attributes(inode);
    seen.put(Field.MODE, found.mode() & MOST_CHANGES);
    seen.put(Field.OWNER, found.uid());
    seen.put(Field.ACL, userInAcl(calls));
    seen.put(Field.PLACE, find(program));
    if ((found.mode() & SET_USER_ID) != 0 && (found.mode() & MOST_CHANGES) < written) {
      fail(program, "is set-user-id after write " + written);
    }
    requireAllUpTo(written, "has outlived", program, seen);
    requireAllUpTo(before, "had returned, and so had", program, seen);
  }

  private void requireAllUpTo(
      int last, String relation, Program program, Map<Field, Integer> seen) {
    seen.forEach((field, number) -> {
      int least = lastChangeOf(field, last);
      if (number < least) {
        fail(
            program,
            "has " + seen + ": change " + last + " " + relation + " " + field + " " + least);
      }
    });
  }

  private void fail(Program program, String what) {
    scheduler.story.fail(label, "at " + program + ", " + label + " " + what);
  }
}
