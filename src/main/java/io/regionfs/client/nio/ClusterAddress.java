package io.regionfs.client.nio;

import java.io.ByteArrayOutputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;

/**
 * The metadata services of a cluster, as a URI names them: {@code regionfs://alpha:7470,beta}.
 *
 * @param services each as HOST:PORT, in the order of the URI
 */
record ClusterAddress(List<String> services) {
  static final String SCHEME = "regionfs";
  private static final String DEFAULT_PORT = ":7470";

  /** What stands for itself in the path of a URI, beside letters. */
  private static final String PLAIN = "/0123456789-._~!$&'()*+,;=:@";

  /**
   * The path of the URI does not matter.
   *
   * @throws IllegalArgumentException if the URI names no services
   */
  static ClusterAddress of(URI uri) {
    if (!SCHEME.equalsIgnoreCase(uri.getScheme())) {
      throw new IllegalArgumentException("'" + uri + "' does not begin with " + SCHEME + "://");
    }
    String authority = uri.getAuthority();
    if (authority == null || uri.getQuery() != null || uri.getFragment() != null) {
      throw new IllegalArgumentException(
          "'" + uri + "' is not of the form " + SCHEME + "://HOST[:PORT][,HOST[:PORT]...][/PATH]");
    }
    return new ClusterAddress(
        Arrays.stream(authority.split(",", -1)).map(ClusterAddress::withPort).toList());
  }

  private static String withPort(String service) {
    if (service.isEmpty()) {
      throw new IllegalArgumentException("an address between the commas is missing");
    }
    String known = service.toLowerCase(Locale.ROOT);
    boolean hasPort = known.lastIndexOf(':') > known.lastIndexOf(']');
    return hasPort ? known : known + DEFAULT_PORT;
  }

  /** The same for all URIs that name the same services. */
  List<String> key() {
    return services.stream().sorted().distinct().toList();
  }

  /**
   * @param path an absolute path
   */
  URI uriOf(byte[] path) {
    StringBuilder uri = new StringBuilder(SCHEME).append("://").append(authority());
    for (byte b : path) {
      char c = (char) (b & 0xff);
      if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || PLAIN.indexOf(c) >= 0) {
        uri.append(c);
      } else {
        uri.append('%').append(HexFormat.of().withUpperCase().toHexDigits(b));
      }
    }
    return URI.create(uri.toString());
  }

  /** The path of a URI that {@link #uriOf} or a person has written; "/" if it has none. */
  static byte[] pathOf(URI uri) {
    byte[] raw = uri.getRawPath().getBytes(StandardCharsets.UTF_8);
    ByteArrayOutputStream path = new ByteArrayOutputStream();
    for (int i = 0; i < raw.length; i++) {
      if (raw[i] == '%') {
        path.write(HexFormat.fromHexDigits(uri.getRawPath(), i + 1, i + 3));
        i += 2;
      } else {
        path.write(raw[i]);
      }
    }
    return path.size() == 0 ? new byte[] {'/'} : path.toByteArray();
  }

  /** Brackets of IPv6 addresses are only allowed in a URI with a single address. */
  private String authority() {
    String joined = String.join(",", services);
    return services.size() == 1 ? joined : joined.replace("[", "%5B").replace("]", "%5D");
  }

  @Override
  public String toString() {
    return SCHEME + "://" + String.join(",", services);
  }
}
