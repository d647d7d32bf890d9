package io.regionfs.chaos;

import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;

/** The kinds of programs: what each does, and how it is checked. */
enum Work {
  APPEND("records appended"),
  BLOCKS("blocks written and read"),
  NAMES("names claimed, made, renamed and removed"),
  REGISTERS("registers set, made, read and removed"),
  COUNTER("counts under a lock"),
  MAPPED("counts in a mapping under a lock"),
  UNHELD("words stored in a mapping without a descriptor, and read"),
  ATOMIC("atomic additions to a word"),
  BARRIER("arrivals at a barrier"),
  ORIGIN("reads of a cache whose origin changes"),
  SEALED("sealed files published and read"),
  CACHED("reads and changes of files that hosts cache"),
  FILL("files made and removed at the limit of a quota"),
  EVICT("files made, read and moved out in a full directory that evicts"),
  REFUSED("mapped files filled beyond a quota, and found whole or marked"),
  SMALL("small files with copies made and removed in delegated directories"),
  PERSISTED("checkpoints rotated, and generations of them verified"),
  STREAMED("bursts of buffered writes, and reads of the growing files");

  /** Bytes from one block to the next. So the 32 blocks lie in eight stripes. */
  static final int BLOCK_SPACING = 16 << 10;

  private final String text;

  Work(String text) {
    this.text = text;
  }

  /** For the summary. */
  String text() {
    return text;
  }

  Check check() {
    return switch (this) {
      case APPEND -> new AppendCheck();
      case BLOCKS -> new BlockCheck(BLOCK_SPACING);
      case UNHELD -> new BlockCheck(64);
      case NAMES -> new NameCheck();
      case REGISTERS -> new RegisterCheck();
      case COUNTER, MAPPED, ATOMIC -> new CounterCheck();
      case BARRIER -> new BarrierCheck();
      case SEALED, PERSISTED, REFUSED -> new SealedCheck();
      case CACHED -> new CachedCheck();
      case ORIGIN -> new OriginCheck();
      case FILL -> new QuotaCheck();
      case EVICT -> new EvictionCheck();
      case SMALL -> new SmallFileCheck();
      case STREAMED -> new StreamCheck();
    };
  }

  /** Whether its programs use a directory and not a file. */
  boolean usesDirectory() {
    return EnumSet.of(
            NAMES, REGISTERS, ORIGIN, SEALED, CACHED, FILL, EVICT, REFUSED, SMALL, PERSISTED,
            STREAMED)
        .contains(this);
  }

  /** The program that does it through a mount. */
  String script() {
    return "chaos.d/"
        + (EnumSet.of(ORIGIN, SEALED, CACHED, PERSISTED).contains(this) ? word() : "worker")
        + ".py";
  }

  /** Whether programs do it through the library, in the same file. */
  boolean isOfLibrary() {
    return this == APPEND || this == BLOCKS || this == COUNTER || this == ATOMIC;
  }

  /** Prints what {@link #check} compares with what the programs were told. */
  List<String> command(Path path) {
    return switch (this) {
      case NAMES, SEALED, CACHED, PERSISTED, REFUSED -> List.of("ls", path.toString());
      case REGISTERS ->
          List.of("sh", "-c", "find \"$0\" -type l -printf '%P %l\\n' | sort", path.toString());
      case FILL, EVICT, STREAMED ->
          List.of("sh", "-c", "find \"$0\" -type f -printf '%P %s\\n' | sort", path.toString());
      // A file whose creation never returned may be unreadable.
      case SMALL -> List.of("sh", "-c", "cd \"$0\" && grep -rs '' | sort", path.toString());
      case ORIGIN -> List.of("sh", "-c", "cd \"$0\" && ls && tail -qn1 [0-9]*", path.toString());
      default -> List.of("cat", path.toString());
    };
  }

  /** As the program calls it, and the file or directory that it uses. */
  String word() {
    return name().toLowerCase(Locale.ROOT);
  }
}
