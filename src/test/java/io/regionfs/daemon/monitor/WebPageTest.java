package io.regionfs.daemon.monitor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class WebPageTest {
  private static final PageToken TOKEN = PageToken.random();

  private final WebPage page = open(new CannedData());

  @SuppressWarnings("MustBeClosedChecker") // close() closes it
  private static WebPage open(WebPage.Source data) {
    try {
      return WebPage.open(
          new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), data, "Host-1", TOKEN);
    } catch (IOException e) {
      throw new IllegalStateException(e);
    }
  }

  @AfterEach
  void close() {
    page.close();
  }

  private String ask(String method, String path, String host) throws IOException {
    return ask(page, method, path + queryOf(TOKEN), host);
  }

  private String queryOf(PageToken token) {
    return "?" + URI.create(token.url(page.address())).getQuery();
  }

  /** Java's own clients do not let the Host be chosen. */
  private static String ask(WebPage page, String method, String path, String host)
      throws IOException {
    try (Socket socket = new Socket(page.address().getAddress(), page.address().getPort())) {
      String request =
          method + " " + path + " HTTP/1.1\r\nHost: " + host + "\r\nConnection: close\r\n\r\n";
      socket.getOutputStream().write(request.getBytes(StandardCharsets.UTF_8));
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  @Test
  void everythingComesFromHere() throws Exception {
    String html = ask("GET", "/", "127.0.0.1");
    assertThat(html)
        .startsWith("HTTP/1.1 200")
        .containsIgnoringCase("Content-Security-Policy: default-src 'none'; script-src 'self'")
        .doesNotContain("http://", "https://", " style=", " onclick=");
    for (String file : new String[] {"page.css", "page.js", "charts.js", "uplot.css", "uplot.js"}) {
      assertThat(html).contains("\"" + file + "\"");
      assertThat(ask("GET", "/" + file, "localhost")).startsWith("HTTP/1.1 200");
    }
    assertThat(ask("GET", "/now.json", "[::1]:80")).contains("application/json", "\"hosts\"");
  }

  @Test
  void aForeignNameIsRefused() throws Exception {
    for (String own : new String[] {"127.0.0.1:7480", "localhost:1", "[fe80::1]", "host-1:7480"}) {
      assertThat(ask("GET", "/now.json", own)).startsWith("HTTP/1.1 200");
    }
    for (String foreign :
        new String[] {"example.org", "127.0.0.1.example.org:80", "host-1.x", ""}) {
      assertThat(ask("GET", "/now.json", foreign))
          .startsWith("HTTP/1.1 421")
          .contains("use the IP address")
          .doesNotContain("hosts");
    }
  }

  @Test
  void itCanOnlyBeRead() throws Exception {
    assertThat(ask("POST", "/now.json", "localhost")).startsWith("HTTP/1.1 405");
    assertThat(ask("GET", "/../page.js", "localhost")).startsWith("HTTP/1.1 404");
    assertThat(ask("GET", "/other", "localhost")).startsWith("HTTP/1.1 404");
    assertThatThrownBy(() -> WebPage.open(page.address(), new CannedData(), "x", TOKEN).close())
        .hasMessageContainingAll("cannot listen", "--http");
  }

  @Test
  void withoutTheTokenNothingIsShown() throws Exception {
    String right = queryOf(TOKEN);
    for (String path : List.of("/", "/now.json", "/history.json", "/%6eow.json")) {
      for (String query :
          List.of(
              "", "?token=", queryOf(PageToken.random()), right + "0", right.substring(0, 20))) {
        assertThat(ask(page, "GET", path + query, "localhost"))
            .startsWith("HTTP/1.1 403")
            .contains("use the URL with its token")
            .doesNotContain("hosts");
      }
      assertThat(ask("GET", path, "localhost")).startsWith("HTTP/1.1 200");
    }
  }

  @Test
  void aClusterThatIsGoneIsExplained() throws Exception {
    WebPage.Source gone =
        new WebPage.Source() {
          @Override
          public String now() {
            throw new CommandException("the job has ended");
          }

          @Override
          public String history() {
            return now();
          }
        };
    try (WebPage ofJob = open(gone)) {
      assertThat(ask(ofJob, "GET", "/now.json" + queryOf(TOKEN), "localhost"))
          .startsWith("HTTP/1.1 503")
          .contains("the job has ended");
    }
  }
}
