package io.regionfs.net.s3;

import java.net.URI;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Reads {@code https_proxy}, {@code http_proxy} and {@code no_proxy} as the AWS command line does.
 */
public final class ProxyVariables {
  private final Map<String, String> variables;

  public ProxyVariables(Map<String, String> variables) {
    this.variables = variables;
  }

  /** The name in lower case has precedence, also if its value is empty. */
  private String value(String name) {
    return variables
        .getOrDefault(name, variables.getOrDefault(name.toUpperCase(Locale.ROOT), ""))
        .strip();
  }

  /**
   * The endpoint with its proxy. Without the variable, it stays as it is.
   *
   * @throws IllegalArgumentException without the variable's value, which may contain a password
   */
  public Endpoint appliedTo(Endpoint endpoint) {
    URI server = endpoint.server();
    String name = server.getScheme() + "_proxy";
    if (isExempt(server)) {
      return endpoint.through("");
    }
    if (value(name).isEmpty()) {
      return endpoint;
    }
    return Proxy.parse(value(name))
        .map(proxy -> endpoint.through(proxy.toString()))
        .orElseThrow(() ->
            new IllegalArgumentException(
                name.toUpperCase(Locale.ROOT)
                    + " names no HTTP proxy: write it as http://[USER:PASSWORD@]HOST:PORT"));
  }

  private boolean isExempt(URI server) {
    String host = "." + server.getHost().toLowerCase(Locale.ROOT);
    String exempt = value("no_proxy").toLowerCase(Locale.ROOT);
    return exempt.equals("*")
        || Stream.of(exempt.split(",", -1))
            .map(name -> name.strip().replaceFirst("^\\.*", "."))
            .filter(name -> name.length() > 1)
            .anyMatch(
                name -> host.endsWith(name) || (host + ":" + server.getPort()).endsWith(name));
  }

  /** For {@link AccessKeys#proxies}. */
  public List<String> logins() {
    return Stream.of(value("https_proxy"), value("http_proxy"))
        .filter(url -> Proxy.parse(url).filter(Proxy::hasLogin).isPresent())
        .distinct()
        .toList();
  }
}
