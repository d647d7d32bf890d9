package io.regionfs.daemon.monitor;

import io.regionfs.client.Addresses;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** What a browser must know to read the {@link WebPage}: 128 random bits in the URL's query. */
public final class PageToken {
  private static final int BYTES = 16;
  private static final Pattern IN_URL = Pattern.compile("[?&]token=([0-9a-f]{32})(&|$)");

  private final String text;

  private PageToken(String text) {
    this.text = text;
  }

  public static PageToken random() {
    byte[] bytes = new byte[BYTES];
    new SecureRandom().nextBytes(bytes);
    return new PageToken(HexFormat.of().formatHex(bytes));
  }

  /** Empty if the URL has none. */
  public static Optional<PageToken> in(String url) {
    Matcher found = IN_URL.matcher(url);
    return found.find() ? Optional.of(new PageToken(found.group(1))) : Optional.empty();
  }

  public String url(InetSocketAddress address) {
    return "http://" + Addresses.text(address) + "/?token=" + text;
  }

  /** The time of the comparison does not depend on where the tokens differ. */
  boolean isIn(String url) {
    return in(url).filter(given -> MessageDigest.isEqual(given.bytes(), bytes())).isPresent();
  }

  private byte[] bytes() {
    return text.getBytes(StandardCharsets.US_ASCII);
  }
}
