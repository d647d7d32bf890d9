package io.regionfs.copy.archive;

import java.util.Map;
import java.util.TreeMap;

/**
 * How archives have extended attributes and ACLs. GNU tar, star and libarchive agree on this. ACLs
 * are text there, and have names of their own.
 */
final class ArchivedXattrs {
  static final String ACCESS_ACL = "SCHILY.acl.access";
  static final String DEFAULT_ACL = "SCHILY.acl.default";

  private static final String XATTR = "SCHILY.xattr.";

  private ArchivedXattrs() {}

  /** Whether {@link #read} uses a record with this keyword. */
  static boolean isKey(String key) {
    return key.startsWith(XATTR) || isAcl(key);
  }

  static boolean isAcl(String name) {
    return name.equals(ACCESS_ACL) || name.equals(DEFAULT_ACL);
  }

  static void write(Map<String, byte[]> xattrs, PaxRecords pax) {
    xattrs.forEach((name, value) -> {
      String escaped = name.replace("%", "%25").replace("=", "%3D");
      pax.put(isAcl(name) ? name : XATTR + escaped, value);
    });
  }

  static Map<String, byte[]> read(PaxRecords pax) {
    Map<String, byte[]> xattrs = new TreeMap<>();
    pax.all()
        .forEach((key, value) -> {
          if (key.startsWith(XATTR)) {
            String name = key.substring(XATTR.length());
            xattrs.put(name.replace("%3D", "=").replace("%25", "%"), value);
          } else if (isAcl(key) && value.length > 0) {
            xattrs.put(key, value);
          }
        });
    return xattrs;
  }
}
