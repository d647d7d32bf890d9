package io.regionfs.copy.persist;

import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.snapshot.Digest;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Describes a generation.
 *
 * @param entries sorted by name, beginning with the directory itself
 */
public record Manifest(Header header, List<Entry> entries) {
  /** Stands for a generation that does not exist. */
  static final Manifest NONE =
      new Manifest(new Header(0, "", "", "", Instant.EPOCH, 1, null, List.of()), List.of());

  /**
   * @param pass that has written it, see {@link TargetKeys}
   * @param previous the pass of the generation before; empty if there is none
   * @param source the id of the directory, see {@link Lineage}
   * @param time at which the directory had this state
   * @param keep how many generations its writer keeps
   * @param assessment null if 0.6.0 has written it
   * @param hosts that could store files, in the order of {@link HostOrder}
   * @param path under which programs knew the directory; empty if that is not known
   * @param missing the names that could not be read. The generation has their last stored copies,
   *     or lacks them
   */
  public record Header(
      long generation,
      String pass,
      String previous,
      String source,
      Instant time,
      int keep,
      @Nullable Assessment assessment,
      List<String> hosts,
      String path,
      List<String> missing) {
    /** Without a path, and with all files. */
    public Header(
        long generation,
        String pass,
        String previous,
        String source,
        Instant time,
        int keep,
        @Nullable Assessment assessment,
        List<String> hosts) {
      this(generation, pass, previous, source, time, keep, assessment, hosts, "", List.of());
    }

    /**
     * Whether this state is at rest but for a directory without its marker, and an earlier manifest
     * does not say so. Only a manifest can name that directory.
     */
    boolean settles(Manifest earlier) {
      return assessment != null
          && assessment.fallback == generation
          && earlier.assessment().filter(old -> old.fallback == earlier.generation()).isEmpty();
    }

    Header withPass(String other) {
      return new Header(
          generation, other, previous, source, time, keep, assessment, hosts, path, missing);
    }
  }

  /**
   * @param stability when it was written; {@link ResumabilityHistory} knows if it has risen since
   * @param reason why it is not quiet, for people
   * @param since when the unrest began; {@code written} is until when it was seen
   * @param fallback the generation that a job loads in place of this one; 0 if there is none
   * @param unfinished the names that a fallback to this generation leaves out
   * @param saves null if 0.7.0 has written it
   */
  public record Assessment(
      Resumability stability,
      String reason,
      Instant since,
      Instant written,
      long fallback,
      Set<String> unfinished,
      @Nullable RetainedGenerations saves) {}

  /**
   * @param key where the bytes of a regular file are; empty for other entries
   * @param checksum of those bytes
   * @param growing whether a program was still appending to the file
   * @param log whether the file was seen to be a log or a database, see {@link LogRules}
   * @param version of the bytes in their mount; empty if they had none
   * @param home the host that stored them; empty if that is not known
   * @param tear null if the file has had these bytes at one moment
   */
  public record Entry(
      ArchivedFile file,
      String key,
      long checksum,
      boolean growing,
      boolean log,
      String version,
      String home,
      @Nullable Tear tear) {
    public Entry(ArchivedFile file, String key, long checksum, boolean growing) {
      this(file, key, checksum, growing, false, "", "", null);
    }

    /** For a file that grows no more. */
    Entry withKey(String other) {
      return new Entry(file, other, checksum, false, log, version, home, tear);
    }

    public String name() {
      return file.name();
    }

    Digest digest() {
      return new Digest(checksum, file.segments());
    }

    Contents contents() {
      return new Contents(file.size(), file.modified(), checksum);
    }
  }

  /**
   * Says that a file was read after the generation's moment, while programs were changing it.
   *
   * @param lastWhole the last generation with a whole copy; 0 if there is none
   */
  public record Tear(long lastWhole) {}

  /**
   * Files with the same contents share their bytes in the target. A rename changes none of this.
   */
  record Contents(long size, Instant modified, long checksum) {}

  public Optional<Assessment> assessment() {
    return Optional.ofNullable(header.assessment);
  }

  public long generation() {
    return header.generation;
  }

  /** The entries that have bytes in the target. */
  public List<Entry> files() {
    return entries.stream().filter(entry -> entry.file.isFile()).toList();
  }

  public long bytes() {
    return entries.stream().mapToLong(entry -> entry.file.size()).sum();
  }

  /** For people. */
  public List<String> tornPaths() {
    return torn().stream().map(Entry::name).map(RawNames::shown).toList();
  }

  List<Entry> torn() {
    return Lists.only(entries, entry -> entry.tear != null);
  }

  /** The generations that have the last whole copies of the torn files. */
  Set<Long> lastWholeCopies() {
    return Lists.setOf(torn(), entry -> Objects.requireNonNull(entry.tear).lastWhole);
  }

  /** The paths of the growing files, for people. */
  public List<String> growing() {
    return entries.stream().filter(Entry::growing).map(Entry::name).map(RawNames::shown).toList();
  }

  /** Without these names, what lies below them, and further names of those files. */
  Manifest without(Set<String> names) {
    Predicate<String> stays = name -> ArchivePaths.upwards(name).noneMatch(names::contains);
    return new Manifest(
        header,
        Lists.only(
            entries,
            one -> stays.test(one.name()) && stays.test(Objects.toString(one.file.sameAs(), ""))));
  }

  /** The same state, as the generation after another. */
  Manifest repeatedAfter(Manifest newest, String source, @Nullable Assessment state) {
    long number = newest.generation() + 1;
    String pass = TargetKeys.newPass(number);
    String previous = newest.header.pass;
    return new Manifest(
        new Header(
            number,
            pass,
            previous,
            source,
            header.time,
            header.keep,
            state,
            header.hosts,
            header.path,
            header.missing),
        entries);
  }

  /** The key of the manifest itself. */
  public String key() {
    return TargetKeys.manifest(generation());
  }

  /** The directory of the target that has all regular files under their paths, if there is one. */
  public Optional<String> directory() {
    List<Entry> files = files();
    return files.stream()
        .findFirst()
        .flatMap(entry -> TargetKeys.passOf(entry.key))
        .map(pass -> TargetKeys.FILES + pass)
        .filter(top ->
            files.stream().allMatch(one -> one.key.equals(top + "/" + RawNames.shown(one.name()))));
  }
}
