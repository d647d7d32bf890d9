package io.regionfs.base.model;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/**
 * The value of an attribute of each directory of a writable cache: some of the names that programs
 * have made there, and of the origin's subdirectories that have such names at any depth. It is
 * {@code NEXT\0TYPE/NAME\0TYPE/NAME\0…}, with decimal numbers.
 *
 * @param next what the name of the next page's attribute ends with; 0: there is no further page
 */
public record NewNamesPage(List<Entry> entries, long next) {
  /** The attribute's name, which a number completes. That of the first page is 0. */
  public static final String ATTRIBUTE = "user.regionfs.new.";

  /**
   * The same for the hidden names: those that programs have taken from the origin's files and
   * directories. Their types are 0.
   */
  public static final String HIDDEN_ATTRIBUTE = "user.regionfs.hidden.";

  /**
   * The owner of a directory sets this attribute to remove many of the origin's files and symlinks
   * at once. Slashes separate the names. Other names among them are ignored.
   */
  public static final String HIDE_ATTRIBUTE = "user.regionfs.hide";

  /**
   * With a time in milliseconds, names the attribute that counts the origins' files below a
   * directory that have changed since then.
   */
  public static final String NEWER_ATTRIBUTE = "user.regionfs.newer.";

  /** Is among the hidden names if a program has replaced the rights of the directory itself. */
  public static final String OWN_RIGHTS = ".";

  /**
   * @param name its bytes as ISO 8859-1
   * @param type the S_IFMT bits
   */
  public record Entry(String name, int type) {}

  public byte[] encoded() {
    StringBuilder text = new StringBuilder().append(next).append('\0');
    entries.forEach(entry -> text.append(entry.type).append('/').append(entry.name).append('\0'));
    return text.toString().getBytes(StandardCharsets.ISO_8859_1);
  }

  public static NewNamesPage of(byte[] value) {
    String[] fields = new String(value, StandardCharsets.ISO_8859_1).split("\0", -1);
    List<Entry> entries =
        Arrays.stream(fields, 1, fields.length - 1)
            .map(field -> field.split("/", 2))
            .map(parts -> new Entry(parts[1], Integer.parseInt(parts[0])))
            .toList();
    return new NewNamesPage(entries, Long.parseLong(fields[0]));
  }
}
