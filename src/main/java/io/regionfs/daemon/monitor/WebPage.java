package io.regionfs.daemon.monitor;

import com.google.errorprone.annotations.MustBeClosed;
import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.client.Addresses;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the page that shows the cluster. It can only be read, and only with its {@link PageToken}.
 * The scripts and styles need none, because they are those of the jar.
 *
 * <p>The browser loads everything from here and runs only the scripts of this jar. A request whose
 * {@code Host} is a foreign name is refused: with such a name, a website could have a visitor's
 * browser read the page for it (DNS rebinding).
 */
public final class WebPage implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(WebPage.class);
  private static final String UPLOT = "/META-INF/resources/webjars/uplot/1.6.30/dist/";
  private static final int THREADS = 4;
  private static final String TEXT = "text/plain; charset=utf-8";
  private static final String JSON = "application/json; charset=utf-8";
  private static final String STYLE = "text/css; charset=utf-8";
  private static final String SCRIPT = "text/javascript; charset=utf-8";
  private static final String POLICY =
      "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self';"
          + " base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

  /** An IPv4 address, an IPv6 address in brackets, or localhost, each with or without a port. */
  private static final Pattern OWN_HOST =
      Pattern.compile("(\\d+\\.\\d+\\.\\d+\\.\\d+|\\[[0-9a-fA-F:.%]+]|localhost)(:\\d+)?");

  private static final Set<String> NEED_TOKEN = Set.of("/", "/now.json", "/history.json");
  private static final String NO_TOKEN =
      "use the URL with its token, which was printed at the start; a daemon or metadata replica also has it in"
          + " the file page-url of its state directory";

  /**
   * What the page shows, as JSON. A {@link CommandException} tells the reader why there is none.
   */
  public interface Source {
    /** The present. */
    String now();

    /** The last hour: for each host one list of numbers for each value. */
    String history();
  }

  private final Source data;
  private final String hostName;
  private final PageToken token;
  private final Map<String, File> files = new HashMap<>();
  private final HttpServer server;
  private final ExecutorService threads = DaemonThreads.pool(THREADS, "page");

  private static final class File {
    private final String type;
    private final byte[] bytes;

    private File(String type, byte[] bytes) {
      this.type = type;
      this.bytes = bytes;
    }
  }

  private WebPage(HttpServer server, Source data, String hostName, PageToken token)
      throws IOException {
    this.server = server;
    this.token = token;
    this.data = data;
    this.hostName = hostName.toLowerCase(Locale.ROOT);
    add("/", "text/html; charset=utf-8", "page/index.html");
    add("/page.css", STYLE, "page/page.css");
    add("/page.js", SCRIPT, "page/page.js");
    add("/charts.js", SCRIPT, "page/charts.js");
    add("/icon.svg", "image/svg+xml", "page/icon.svg");
    add("/uplot.css", STYLE, UPLOT + "uPlot.min.css");
    add("/uplot.js", SCRIPT, UPLOT + "uPlot.iife.min.js");
    server.setExecutor(threads);
    server.createContext("/", this::answer);
  }

  private void add(String path, String type, String resource) throws IOException {
    try (InputStream in = WebPage.class.getResourceAsStream(resource)) {
      if (in == null) {
        throw new IOException("this jar lacks " + resource + ": build it again");
      }
      files.put(path, new File(type, in.readAllBytes()));
    }
  }

  /**
   * @param data the caller closes it, after the page
   * @param hostName by which users may reach the page, besides its IP address
   * @throws IOException if it cannot listen at the address
   */
  @MustBeClosed
  public static WebPage open(
      InetSocketAddress address, Source data, String hostName, PageToken token) throws IOException {
    HttpServer server;
    try {
      server = HttpServer.create(address, 0);
    } catch (IOException e) {
      throw new IOException(
          "cannot listen at "
              + Addresses.text(address)
              + ": "
              + e.getMessage()
              + " (give another --http)",
          e);
    }
    WebPage page = new WebPage(server, data, hostName, token);
    server.start();
    LOG.info("The page listens at {}", Addresses.text(page.address()));
    return page;
  }

  public InetSocketAddress address() {
    return server.getAddress();
  }

  private void answer(HttpExchange exchange) throws IOException {
    try (exchange) {
      String path = exchange.getRequestURI().getPath();
      String method = exchange.getRequestMethod();
      String host = exchange.getRequestHeaders().getFirst("Host");
      File file = files.get(path);
      if (!isOwn(host)) {
        reply(exchange, 421, TEXT, "use the IP address of this host, or its name " + hostName);
      } else if (!"GET".equals(method)) {
        reply(exchange, 405, TEXT, "only GET is answered");
      } else if (NEED_TOKEN.contains(path) && !token.isIn(exchange.getRequestURI().toString())) {
        reply(exchange, 403, TEXT, NO_TOKEN);
      } else if (file != null) {
        reply(exchange, 200, file.type, file.bytes);
      } else if ("/now.json".equals(path)) {
        replyWith(exchange, data::now);
      } else if ("/history.json".equals(path)) {
        replyWith(exchange, data::history);
      } else {
        reply(exchange, 404, TEXT, "only the page is here, at /");
      }
    } catch (RuntimeException e) {
      LOG.error("Could not answer {}", exchange.getRequestURI().getPath(), e);
    }
  }

  private static void replyWith(HttpExchange exchange, Supplier<String> json) throws IOException {
    try {
      reply(exchange, 200, JSON, json.get());
    } catch (CommandException e) {
      reply(exchange, 503, TEXT, String.valueOf(e.getMessage()));
    }
  }

  private boolean isOwn(@Nullable String host) {
    if (host == null) {
      return false;
    }
    String name = host.toLowerCase(Locale.ROOT);
    return OWN_HOST.matcher(name).matches() || name.replaceFirst(":\\d+$", "").equals(hostName);
  }

  private static void reply(HttpExchange exchange, int code, String type, String text)
      throws IOException {
    reply(exchange, code, type, (text + "\n").getBytes(StandardCharsets.UTF_8));
  }

  private static void reply(HttpExchange exchange, int code, String type, byte[] bytes)
      throws IOException {
    Headers headers = exchange.getResponseHeaders();
    headers.set("Content-Type", type);
    headers.set("Content-Security-Policy", POLICY);
    headers.set("X-Content-Type-Options", "nosniff");
    headers.set("Referrer-Policy", "no-referrer");
    headers.set("Cross-Origin-Resource-Policy", "same-origin");
    headers.set("Cache-Control", "no-store");
    exchange.sendResponseHeaders(code, bytes.length);
    exchange.getResponseBody().write(bytes);
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdownNow();
  }
}
