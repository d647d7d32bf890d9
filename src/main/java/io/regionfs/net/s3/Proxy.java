package io.regionfs.net.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.util.Base64;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** An HTTP proxy. {@code toString} is its URL without user and password. */
record Proxy(String scheme, String host, int port, String user, String password) {
  private static final Pattern URL =
      Pattern.compile(
          "(?i)(?:(https?)://|(?!\\w+://))(?:([^:]*)(?::(.*))?@)?([\\w.-]+|\\[[\\p{XDigit}:.]+])(?::(\\d{1,5}))?/?");

  /** Reads {@code [http[s]://][USER[:PASSWORD]@]HOST[:PORT]}; empty for any other text. */
  static Optional<Proxy> parse(String text) {
    Matcher url = URL.matcher(text.strip());
    if (!url.matches()) {
      return Optional.empty();
    }
    String scheme = Objects.requireNonNullElse(url.group(1), "http").toLowerCase(Locale.ROOT);
    int port =
        url.group(5) != null ? Integer.parseInt(url.group(5)) : scheme.equals("http") ? 80 : 443;
    return Optional.of(
            new Proxy(scheme, url.group(4), port, decoded(url.group(2)), decoded(url.group(3))))
        .filter(proxy -> port > 0 && port <= 0xffff);
  }

  /** A plus and a stray percent sign stand for themselves. */
  private static String decoded(@Nullable String text) {
    return text == null
        ? ""
        : URLDecoder.decode(
            text.replaceAll("%(?!\\p{XDigit}{2})", "%25").replace("+", "%2B"), UTF_8);
  }

  boolean hasLogin() {
    return !user.isEmpty();
  }

  String authorization() {
    return "Basic " + Base64.getEncoder().encodeToString((user + ":" + password).getBytes(UTF_8));
  }

  /** With the user and password that the keys have for this very proxy. */
  Proxy withLoginOf(AccessKeys keys) {
    return keys.proxies().stream()
        .flatMap(url -> parse(url).stream())
        .filter(known -> known.toString().equals(toString()))
        .findFirst()
        .orElse(this);
  }

  @Override
  public String toString() {
    return scheme + "://" + host + ":" + port;
  }
}
