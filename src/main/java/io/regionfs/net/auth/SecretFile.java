package io.regionfs.net.auth;

import io.regionfs.base.posix.TextFiles;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/**
 * The format of a file with secrets: one per line, of 32 bytes in hexadecimal or base64. In the
 * file of a read-only host, each has the word read-only before it. Empty lines and those that begin
 * with # are ignored. Editors may have added a byte order mark, spaces or carriage returns.
 */
public final class SecretFile {
  private static final int SECRET_BYTES = 32;
  private static final String HEXADECIMAL = "[0-9a-fA-F]{64}";
  private static final String BASE64 = "[A-Za-z0-9+/]{43}=";
  private static final int MOST_SECRETS = 4;
  private static final int MOST_BYTES = 64 << 10;
  private static final String READ_ONLY = "read-only";
  private static final int OTHERS = 0077;
  private static final FileAttribute<?> OWNER_ONLY =
      PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"));

  private SecretFile() {}

  /**
   * Writes a file with a new secret, which only the owner can read.
   *
   * @throws IOException if the file exists: it may have the secret of a running cluster
   */
  public static void create(Path file) throws IOException {
    byte[] secret = new byte[SECRET_BYTES];
    new SecureRandom().nextBytes(secret);
    write(
        file,
        "# The secret of a RegionFS cluster. Who has it may read and write everything.\n"
            + HexFormat.of().formatHex(secret)
            + "\n");
  }

  /**
   * Writes a file for read-only hosts.
   *
   * @param secrets the file with the cluster's secrets
   * @throws IOException if the file exists
   */
  public static void createForReadOnlyHosts(Path secrets, Path file) throws IOException {
    KnownSecrets known = read(secrets);
    if (known.isOfReadOnlyHost()) {
      throw new IOException(secrets + " is for read-only hosts already: copy it");
    }
    StringBuilder text =
        new StringBuilder(
            "# A secret for read-only hosts of a RegionFS cluster. Who has it may read everything.\n");
    for (byte[] secret : known.ofReadOnlyHosts()) {
      text.append(READ_ONLY).append(' ').append(HexFormat.of().formatHex(secret)).append('\n');
    }
    write(file, text.toString());
  }

  private static void write(Path file, String text) throws IOException {
    try {
      Files.createFile(file, OWNER_ONLY);
    } catch (FileAlreadyExistsException e) {
      throw new IOException(
          file + " exists and may hold a secret in use: give another name, or remove it first", e);
    } catch (NoSuchFileException e) {
      throw new IOException("cannot create " + file + ": its directory does not exist", e);
    }
    Files.writeString(file, text, StandardOpenOption.WRITE, StandardOpenOption.SYNC);
  }

  /**
   * Checks that the file can be used. Unlike {@link ClusterSecret}, this may be called before the
   * log is open.
   *
   * @throws IOException if not; the message says what to do
   */
  public static void check(Path file) throws IOException {
    read(file);
  }

  /**
   * Reads the secrets.
   *
   * @throws IOException if there are none, or if others than the owner can access the file
   */
  static KnownSecrets read(Path file) throws IOException {
    Map<String, Object> attributes;
    try {
      attributes = Files.readAttributes(file, "unix:mode,size,isRegularFile");
    } catch (NoSuchFileException e) {
      throw new IOException(
          "there is no secret file "
              + file
              + ": copy the cluster's, or make one with 'regionfs"
              + " secret new'",
          e);
    }
    if (!Boolean.TRUE.equals(attributes.get("isRegularFile"))
        || !(attributes.get("size") instanceof Long size)
        || size > MOST_BYTES) {
      throw new IOException("the secret file " + file + " is no small regular file");
    }
    if (!(attributes.get("mode") instanceof Integer mode) || (mode & OTHERS) != 0) {
      throw new IOException(
          "others can access the secret file "
              + file
              + ": chmod 600 it, and if they may have read"
              + " it, make a new secret");
    }
    return parse(Files.readAllBytes(file), file);
  }

  private static KnownSecrets parse(byte[] content, Path file) throws IOException {
    List<byte[]> secrets = new ArrayList<>();
    int readOnly = 0;
    int number = 0;
    for (String line : TextFiles.lines(content)) {
      number++;
      String word = line.strip();
      if (word.isEmpty() || word.startsWith("#")) {
        continue;
      }
      if (word.startsWith(READ_ONLY)) {
        word = word.substring(READ_ONLY.length()).strip();
        readOnly++;
      }
      if (word.matches(HEXADECIMAL)) {
        secrets.add(HexFormat.of().parseHex(word));
      } else if (word.matches(BASE64)) {
        secrets.add(Base64.getDecoder().decode(word));
      } else {
        throw new IOException(
            "line "
                + number
                + " of the secret file "
                + file
                + " is no secret of 64 hexadecimal digits, as 'regionfs secret new' writes it, nor one of 32 bytes in base64");
      }
    }
    if (secrets.isEmpty() || secrets.size() > MOST_SECRETS) {
      throw new IOException(
          "the secret file "
              + file
              + " has "
              + secrets.size()
              + " secrets: it must have 1 to "
              + MOST_SECRETS);
    }
    if (readOnly > 0 && readOnly < secrets.size()) {
      throw new IOException(
          "the secret file " + file + " has secrets of two kinds: all must be read-only, or none");
    }
    return readOnly > 0 ? KnownSecrets.ofReadOnlyHost(secrets) : KnownSecrets.ofCluster(secrets);
  }
}
