package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.Checksum;
import io.regionfs.copy.archive.DataExtent;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Collections;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The stored form of a {@link Manifest}, in JSON Lines: the header, a line for each entry, and the
 * checksum of all lines before. Later releases must read it; decision 62 lists the fields. Readers
 * ignore fields that they do not know.
 */
final class ManifestFormat {
  private static final String FORMAT = "regionfs-generation";
  private static final Gson GSON = new Gson();
  private static final int VERSION = 1;
  private static final String BASE64 = "Base64";
  private static final Map<Integer, String> TYPES =
      Map.of(
          FileStat.FILE, "file",
          FileStat.DIRECTORY, "directory",
          FileStat.SYMLINK, "symlink",
          FileStat.FIFO, "fifo",
          FileStat.CHARACTER_DEVICE, "character-device",
          FileStat.BLOCK_DEVICE, "block-device");

  /**
   * Others, such as system.nfs4_acl and lustre.lov, belong to the filesystem of an imported or
   * edited directory. No job could load them.
   */
  private static final Pattern PORTABLE_XATTR =
      Pattern.compile("(user|trusted|SCHILY\\.acl)\\.|security\\.(?!selinux$)");

  private ManifestFormat() {}

  static byte[] write(Manifest manifest) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.writeBytes(line(toJson(manifest.header())));
    for (Manifest.Entry entry : manifest.entries()) {
      out.writeBytes(line(toJson(entry)));
    }
    out.writeBytes(lastLine(ByteBuffer.wrap(out.toByteArray())));
    return out.toByteArray();
  }

  static JsonObject toJson(Manifest.Entry entry) {
    JsonObject json = toJson(entry.file());
    if (entry.file().isFile()) {
      json.addProperty("key", entry.key());
      json.addProperty("checksum", HexFormat.of().toHexDigits(entry.checksum()));
    }
    if (entry.growing()) {
      json.addProperty("growing", true);
    }
    if (entry.log()) {
      json.addProperty("log", true);
    }
    if (entry.tear() != null) {
      json.addProperty("torn", true);
      json.addProperty("lastWhole", entry.tear().lastWhole());
    }
    putBytes(json, "dataVersion", entry.version().isEmpty() ? null : entry.version());
    putBytes(json, "home", entry.home().isEmpty() ? null : entry.home());
    return json;
  }

  private static byte[] line(JsonObject json) {
    return (json + "\n").getBytes(UTF_8);
  }

  private static byte[] lastLine(ByteBuffer before) {
    JsonObject json = new JsonObject();
    json.addProperty("end", HexFormat.of().toHexDigits(Checksum.of(before)));
    return line(json);
  }

  /** Whether two files are stored alike. Temporary files change the times of directories. */
  static boolean areAlike(ArchivedFile one, ArchivedFile other) {
    JsonObject first = toJson(one);
    JsonObject second = toJson(other);
    for (JsonObject json : List.of(first, second)) {
      json.remove(one.isDirectory() ? "modified" : "data");
    }
    return first.equals(second);
  }

  private static JsonObject toJson(Manifest.Header header) {
    JsonObject json = new JsonObject();
    json.addProperty("format", FORMAT);
    json.addProperty("version", VERSION);
    json.addProperty("generation", header.generation());
    json.addProperty("pass", header.pass());
    json.addProperty("previous", header.previous());
    json.addProperty("source", header.source());
    json.addProperty("time", header.time().toString());
    json.addProperty("keep", header.keep());
    Manifest.Assessment assessment = header.assessment();
    if (assessment != null) {
      json.addProperty("state", assessment.stability().word());
      json.addProperty("reason", assessment.reason());
      json.addProperty("since", assessment.since().toString());
      json.addProperty("written", assessment.written().toString());
      json.addProperty("inherited", false); // 0.7.0 demands it
      json.addProperty("fallback", assessment.fallback());
      putBytes(json, "unfinished", String.join("\0", assessment.unfinished()));
      json.add("saves", GSON.toJsonTree(assessment.saves()));
    }
    putBytes(json, "hosts", header.hosts().isEmpty() ? null : String.join("\n", header.hosts()));
    putBytes(json, "directory", header.path().isEmpty() ? null : RawNames.of(header.path()));
    putBytes(
        json, "missing", header.missing().isEmpty() ? null : String.join("\0", header.missing()));
    return json;
  }

  private static JsonObject toJson(ArchivedFile file) {
    JsonObject json = new JsonObject();
    putBytes(json, "path", file.name());
    json.addProperty("type", TYPES.get(file.type()));
    json.addProperty("mode", Integer.toOctalString(file.mode()));
    json.addProperty("uid", Integer.toUnsignedLong(file.uid()));
    json.addProperty("gid", Integer.toUnsignedLong(file.gid()));
    json.addProperty("modified", file.modified().toString());
    putBytes(json, "link", file.link().isEmpty() ? null : file.link());
    putBytes(json, "sameAs", file.sameAs());
    putBytes(json, "stripes", file.stripes());
    if (file.major() != 0 || file.minor() != 0) {
      json.addProperty("major", file.major());
      json.addProperty("minor", file.minor());
    }
    if (file.isFile()) {
      json.addProperty("size", file.size());
    }
    if (DataExtent.lengthOf(file.segments()) < file.size()) {
      JsonArray data = new JsonArray();
      for (DataExtent extent : file.segments()) {
        data.add(extent.offset());
        data.add(extent.length());
      }
      json.add("data", data);
    }
    putXattrs(json, file.xattrs());
    return json;
  }

  private static void putXattrs(JsonObject json, Map<String, byte[]> xattrs) {
    JsonArray all = new JsonArray();
    for (var xattr : Lists.only(xattrs.entrySet(), any -> !Lineage.isMark(any.getKey()))) {
      if (!PORTABLE_XATTR.matcher(xattr.getKey()).lookingAt()) {
        continue;
      }
      JsonObject one = new JsonObject();
      putBytes(one, "name", xattr.getKey());
      putBytes(one, "value", new String(xattr.getValue(), ISO_8859_1));
      all.add(one);
    }
    if (!all.isEmpty()) {
      json.add("xattrs", all);
    }
  }

  /** Bytes that are not UTF-8 go into a field of another name. */
  private static void putBytes(JsonObject json, String field, @Nullable String bytes) {
    if (bytes == null) {
      return;
    }
    String text = RawNames.shown(bytes);
    if (RawNames.of(text).equals(bytes)) {
      json.addProperty(field, text);
    } else {
      json.addProperty(
          field + BASE64, Base64.getEncoder().encodeToString(bytes.getBytes(ISO_8859_1)));
    }
  }

  /** Whether these bytes begin as a manifest of any version, although they may be damaged. */
  static boolean hasMark(byte[] bytes) {
    String mark = "{\"format\":\"" + FORMAT + "\"";
    return new String(bytes, 0, Math.min(bytes.length, mark.length()), UTF_8).equals(mark);
  }

  /**
   * @throws IllegalArgumentException with the reason, if the manifest cannot be used
   */
  static Manifest read(byte[] bytes) {
    if (!hasMark(bytes)) {
      throw new IllegalArgumentException("it is no manifest of 'regionfs persist'");
    }
    try {
      List<String> lines = new String(bytes, UTF_8).lines().toList();
      Manifest.Header header = header(JsonParser.parseString(lines.get(0)).getAsJsonObject());
      int end = bytes.length - lastLine(ByteBuffer.allocate(0)).length;
      byte[] last = lastLine(ByteBuffer.wrap(bytes, 0, end));
      if (!Arrays.equals(bytes, end, bytes.length, last, 0, last.length)) {
        throw new JsonParseException("wrong checksum");
      }
      return new Manifest(
          header,
          lines.subList(1, lines.size() - 1).stream()
              .map(line -> entry(JsonParser.parseString(line).getAsJsonObject()))
              .toList());
    } catch (JsonParseException
        | IllegalStateException
        | UnsupportedOperationException
        | NumberFormatException
        | NoSuchElementException
        | DateTimeException e) {
      throw new IllegalArgumentException("it is damaged", e);
    }
  }

  private static Manifest.Header header(JsonObject json) {
    int version = field(json, "version").getAsInt();
    if (version != VERSION) {
      throw new IllegalArgumentException("its version " + version + " needs a newer RegionFS");
    }
    return new Manifest.Header(
        field(json, "generation").getAsLong(),
        field(json, "pass").getAsString(),
        field(json, "previous").getAsString(),
        field(json, "source").getAsString(),
        Instant.parse(field(json, "time").getAsString()),
        Math.max(1, field(json, "keep").getAsInt()),
        json.has("state") ? assessment(json) : null,
        bytes(json, "hosts").orElse("").lines().toList(),
        RawNames.shown(bytes(json, "directory").orElse("")),
        bytes(json, "missing").map(names -> List.of(names.split("\0", -1))).orElse(List.of()));
  }

  private static Manifest.Assessment assessment(JsonObject json) {
    return new Manifest.Assessment(
        Arrays.stream(Resumability.values())
            .filter(one -> one.word().equals(field(json, "state").getAsString()))
            .findAny()
            .orElse(Resumability.RECENT),
        field(json, "reason").getAsString(),
        Instant.parse(field(json, "since").getAsString()),
        Instant.parse(field(json, "written").getAsString()),
        number(json, "fallback"),
        Set.copyOf(List.of(bytes(json, "unfinished").orElse("").split("\0", -1))),
        GSON.fromJson(json.get("saves"), RetainedGenerations.class));
  }

  static Manifest.Entry entry(JsonObject json) {
    String type = field(json, "type").getAsString();
    ArchivedFile file =
        new ArchivedFile(
            bytes(json, "path").orElseThrow(),
            TYPES.keySet().stream().filter(t -> type.equals(TYPES.get(t))).findAny().orElseThrow(),
            Integer.parseInt(field(json, "mode").getAsString(), 8),
            (int) number(json, "uid"),
            (int) number(json, "gid"),
            (int) number(json, "major"),
            (int) number(json, "minor"),
            bytes(json, "link").orElse(""),
            bytes(json, "sameAs").orElse(null),
            number(json, "size"),
            segments(json),
            null,
            Instant.parse(field(json, "modified").getAsString()),
            xattrs(json),
            bytes(json, "stripes").orElse(null));
    if (!file.isFile()) {
      return new Manifest.Entry(file, "", 0, false);
    }
    String key = field(json, "key").getAsString();
    if (!TargetKeys.isFile(key) || file.size() < 0) {
      throw new JsonParseException("wrong key or size");
    }
    long checksum = Long.parseUnsignedLong(field(json, "checksum").getAsString(), 16);
    return new Manifest.Entry(
        file,
        key,
        checksum,
        json.has("growing"),
        json.has("log"),
        bytes(json, "dataVersion").orElse(""),
        bytes(json, "home").orElse(""),
        json.has("torn") ? new Manifest.Tear(number(json, "lastWhole")) : null);
  }

  private static List<DataExtent> segments(JsonObject json) {
    long size = number(json, "size");
    if (!json.has("data")) {
      return size == 0 ? List.of() : List.of(new DataExtent(0, size));
    }
    List<DataExtent> extents = new ArrayList<>();
    long end = 0;
    Iterator<JsonElement> numbers = json.get("data").getAsJsonArray().iterator();
    while (numbers.hasNext()) {
      DataExtent next = new DataExtent(numbers.next().getAsLong(), numbers.next().getAsLong());
      if (next.offset() < end || next.length() <= 0 || next.length() > size - next.offset()) {
        throw new JsonParseException("wrong segment");
      }
      extents.add(next);
      end = next.offset() + next.length();
    }
    return extents;
  }

  private static Map<String, byte[]> xattrs(JsonObject json) {
    if (!json.has("xattrs")) {
      return Map.of();
    }
    Map<String, byte[]> xattrs = new TreeMap<>();
    for (JsonElement one : json.get("xattrs").getAsJsonArray()) {
      xattrs.put(
          bytes(one.getAsJsonObject(), "name").orElseThrow(),
          bytes(one.getAsJsonObject(), "value").orElseThrow().getBytes(ISO_8859_1));
    }
    return Collections.unmodifiableMap(xattrs);
  }

  private static Optional<String> bytes(JsonObject json, String field) {
    if (json.has(field + BASE64)) {
      byte[] decoded = Base64.getDecoder().decode(json.get(field + BASE64).getAsString());
      return Optional.of(new String(decoded, ISO_8859_1));
    }
    return Optional.ofNullable(json.get(field)).map(text -> RawNames.of(text.getAsString()));
  }

  private static long number(JsonObject json, String field) {
    return json.has(field) ? json.get(field).getAsLong() : 0;
  }

  private static JsonElement field(JsonObject json, String name) {
    return Optional.ofNullable(json.get(name)).orElseThrow();
  }
}
