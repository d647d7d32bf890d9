package io.regionfs.kubernetes;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.Json;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.function.Consumer;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/** Calls the API server as this pod's service account. Thread-safe. */
public final class Api {
  /**
   * The chart's objects. There is one release in a cluster, because a driver's name is unique
   * there.
   */
  static final String NODES = "regionfs-node";

  static final String DRIVERS = "regionfs-driver";
  static final String REPLICAS = "regionfs-meta";
  static final String GUARD = "regionfs-guard";

  private static final Path ACCOUNT = Path.of("/var/run/secrets/kubernetes.io/serviceaccount");
  private static final int PATIENCE_MILLIS = 10_000;

  /** The service account is gone, or lacks the right. */
  static final class DeniedException extends IOException {
    DeniedException(String message) {
      super(message);
    }
  }

  private final String server;
  private final String namespace;
  private final SSLSocketFactory sockets;

  /**
   * @throws CommandException outside a pod
   */
  public Api() throws IOException {
    String host = System.getenv("KUBERNETES_SERVICE_HOST");
    if (host == null || !Files.isDirectory(ACCOUNT)) {
      throw new CommandException(
          "this is no pod with a service account: install the Helm chart, which runs this command");
    }
    server =
        "https://"
            + (host.contains(":") ? "[" + host + "]" : host)
            + ":"
            + System.getenv("KUBERNETES_SERVICE_PORT");
    namespace = ownNamespace();
    sockets = trusting(ACCOUNT.resolve("ca.crt"));
  }

  static String ownNamespace() throws IOException {
    return Files.readString(ACCOUNT.resolve("namespace")).strip();
  }

  private static SSLSocketFactory trusting(Path authorities) throws IOException {
    try (InputStream in = Files.newInputStream(authorities)) {
      KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
      store.load(null, null);
      for (Certificate one : CertificateFactory.getInstance("X.509").generateCertificates(in)) {
        store.setCertificateEntry("authority-" + store.size(), one);
      }
      TrustManagerFactory trust =
          TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(store);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      return context.getSocketFactory();
    } catch (GeneralSecurityException e) {
      throw new IOException(authorities + ": " + e.getMessage(), e);
    }
  }

  /** The path of a resource in this pod's namespace. */
  String core(String resource) {
    return "/api/v1/namespaces/" + namespace + "/" + resource;
  }

  String apps(String resource) {
    return "/apis/apps/v1/namespaces/" + namespace + "/" + resource;
  }

  static String guardOf(String host) {
    return GUARD + "-" + host;
  }

  static String escape(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8);
  }

  /** A query for the chart's objects of some components, which commas separate. */
  static String ofComponents(String names) {
    return "labelSelector="
        + escape("app.kubernetes.io/name=regionfs,app.kubernetes.io/component in (" + names + ")");
  }

  ApiObject namespace() throws IOException {
    return get("/api/v1/namespaces/" + namespace);
  }

  ApiObject replicas() throws IOException {
    return get(apps("statefulsets/" + REPLICAS));
  }

  ApiObject node(String name) throws IOException {
    return get("/api/v1/nodes/" + escape(name));
  }

  /** The result need not {@link ApiObject#exists exist}. */
  ApiObject get(String path) throws IOException {
    return call("GET", path, null);
  }

  void forEach(String path, Consumer<ApiObject> each) throws IOException {
    String next = "";
    do {
      ApiObject page = get(path + "?limit=100&continue=" + escape(next));
      page.list("items").forEach(each);
      next = page.text("metadata", "continue");
    } while (!next.isEmpty());
  }

  void create(String path, ApiObject object) throws IOException {
    call("POST", path, object);
  }

  void replace(String path, ApiObject object) throws IOException {
    call("PUT", path, object);
  }

  void delete(String path) throws IOException {
    call("DELETE", path, null);
  }

  /** Does not wait for the pod's kubelet. */
  void removePod(String name) throws IOException {
    delete(core("pods/" + name + "?gracePeriodSeconds=0"));
  }

  private ApiObject call(String method, String path, @Nullable ApiObject body) throws IOException {
    HttpsURLConnection call =
        (HttpsURLConnection) URI.create(server + path).toURL().openConnection();
    call.setSSLSocketFactory(sockets);
    call.setConnectTimeout(PATIENCE_MILLIS);
    call.setReadTimeout(PATIENCE_MILLIS);
    call.setRequestMethod(method);
    call.setRequestProperty("Accept", "application/json");
    // The kubelet renews the token.
    call.setRequestProperty(
        "Authorization", "Bearer " + Files.readString(ACCOUNT.resolve("token")).strip());
    if (body != null) {
      call.setRequestProperty("Content-Type", "application/json");
      call.setDoOutput(true);
      try (OutputStream out = call.getOutputStream()) {
        out.write(Json.write(body.json()).getBytes(StandardCharsets.UTF_8));
      }
    }
    boolean done = call.getResponseCode() / 100 == 2;
    try (InputStream in = done ? call.getInputStream() : call.getErrorStream()) {
      String text = in == null ? "" : new String(in.readAllBytes(), StandardCharsets.UTF_8);
      ApiObject reply = new ApiObject(text.startsWith("{") ? Json.parseObject(text) : null);
      if (done && reply.exists()) {
        return reply;
      }
      // A proxy's 404 would say nothing about the object.
      if (body == null && reply.text("reason").equals("NotFound")) {
        return new ApiObject(null);
      }
      int code = call.getResponseCode();
      String message = method + " " + path + ": " + code + " " + reply.text("message");
      throw code == HttpsURLConnection.HTTP_UNAUTHORIZED
              || code == HttpsURLConnection.HTTP_FORBIDDEN
          ? new DeniedException(message)
          : new IOException(message);
    }
  }
}
