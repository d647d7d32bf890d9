package io.regionfs.daemon.monitor;

import com.google.errorprone.annotations.MustBeClosed;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmThreadMetrics;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.client.Addresses;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.ExecutorService;
import java.util.function.BooleanSupplier;

/**
 * Serves the metrics of this process for Prometheus at {@code /metrics}. Everybody who can reach
 * the address can read them.
 */
public final class MetricsEndpoint implements AutoCloseable {
  private static final String PATH = "/metrics";
  private static final String TEXT = "text/plain; charset=utf-8";
  private static final String PROMETHEUS = "text/plain; version=0.0.4; charset=utf-8";
  private static final int THREADS = 2;

  private final PrometheusMeterRegistry registry =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final JvmGcMetrics collections = new JvmGcMetrics();
  private final HttpServer server;
  private final ExecutorService threads = DaemonThreads.pool(THREADS, "metrics");

  private MetricsEndpoint(HttpServer server) {
    this.server = server;
    new JvmMemoryMetrics().bindTo(registry);
    new JvmThreadMetrics().bindTo(registry);
    collections.bindTo(registry);
    server.setExecutor(threads);
    server.createContext("/", this::answer);
  }

  /**
   * @throws IOException if it cannot listen at the address
   */
  @MustBeClosed
  public static MetricsEndpoint open(InetSocketAddress address) throws IOException {
    try {
      MetricsEndpoint endpoint = new MetricsEndpoint(HttpServer.create(address, 0));
      endpoint.server.start();
      return endpoint;
    } catch (IOException e) {
      throw new IOException(
          "cannot listen at "
              + Addresses.text(address)
              + ": "
              + e.getMessage()
              + " (give another --metrics-listen)",
          e);
    }
  }

  /** The registry for the metrics of this process. */
  public MeterRegistry registry() {
    return registry;
  }

  /** Adds {@code /ready}, for probes. */
  public void serveReadiness(BooleanSupplier ready) {
    server.createContext(
        "/ready",
        exchange -> {
          try (exchange) {
            boolean now = ready.getAsBoolean();
            reply(exchange, now ? 200 : 503, TEXT, now ? "ready\n" : "not ready\n");
          }
        });
  }

  public InetSocketAddress address() {
    return server.getAddress();
  }

  private void answer(HttpExchange exchange) throws IOException {
    try (exchange) {
      String path = exchange.getRequestURI().getPath();
      if (!"GET".equals(exchange.getRequestMethod())) {
        reply(exchange, 405, TEXT, "only GET is answered\n");
      } else if (PATH.equals(path)) {
        reply(exchange, 200, PROMETHEUS, registry.scrape());
      } else if ("/".equals(path)) {
        reply(exchange, 200, TEXT, "RegionFS: " + PATH + " has the metrics, for Prometheus\n");
      } else {
        reply(exchange, 404, TEXT, "only " + PATH + " is here\n");
      }
    }
  }

  private static void reply(HttpExchange exchange, int code, String type, String text)
      throws IOException {
    byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
    exchange.getResponseHeaders().set("Content-Type", type);
    exchange.sendResponseHeaders(code, bytes.length);
    exchange.getResponseBody().write(bytes);
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdownNow();
    collections.close();
    registry.close();
  }
}
