package io.regionfs.net.s3;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import software.amazon.awssdk.utils.Md5Utils;

/**
 * Lists, serves and stores objects on the loopback address, with faults and keys that real servers
 * lack.
 */
public final class MockBucket implements AutoCloseable {
  /** What happens to one request. */
  public enum Fault {
    NONE,
    BUSY,
    BROKEN_BODY,
    STALLED_BODY,
    NO_RANGES,
    WEB_PAGE,
    SKEWED_CLOCK,
    EXPIRED_TOKEN,
    /** "200 OK" alone. */
    NO_RESULT,
    FLIPPED_BIT
  }

  /** Sees each request first, and may wait. Returns whether it has dealt with it. */
  @FunctionalInterface
  public interface Rule {
    boolean answers(HttpExchange call) throws IOException, InterruptedException;
  }

  public volatile Rule rule = call -> false;
  public volatile boolean honoursConditions = true;

  /** The lengths that GETs have asked for, within their objects. */
  public final Queue<Integer> gets = new ConcurrentLinkedQueue<>();

  public final NavigableMap<String, byte[]> objects = new ConcurrentSkipListMap<>();
  public final Queue<Fault> faults = new ConcurrentLinkedQueue<>();
  public final AtomicInteger pages = new AtomicInteger();
  public final AtomicLong sentBytes = new AtomicLong();

  /** The headers Authorization and X-Amz-Security-Token of the last request. */
  public volatile String signature = "";

  private final NavigableMap<Integer, byte[]> parts = new ConcurrentSkipListMap<>();
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final HttpServer server =
      HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 256);

  public MockBucket() throws IOException {
    server.createContext("/", this::answer);
    server.setExecutor(threads);
    server.start();
  }

  public Endpoint endpoint() {
    return new Endpoint(
        "http://127.0.0.1:" + server.getAddress().getPort(), "test-1", false, Authorities.PUBLIC);
  }

  private void answer(HttpExchange call) throws IOException {
    signature =
        call.getRequestHeaders().getFirst("Authorization")
            + " "
            + call.getRequestHeaders().getFirst("X-Amz-Security-Token");
    byte[] body = call.getRequestBody().readAllBytes();
    try {
      if (rule.answers(call)) {
        return;
      }
    } catch (InterruptedException closed) {
      return;
    }
    Fault fault = Objects.requireNonNullElse(faults.poll(), Fault.NONE);
    switch (fault) {
      case BUSY -> refuse(call, 503, "SlowDown");
      case SKEWED_CLOCK -> refuse(call, 403, "RequestTimeTooSkewed");
      case EXPIRED_TOKEN -> refuse(call, 400, "ExpiredToken");
      case WEB_PAGE -> send(call, 200, "<html><body>Welcome</body></html>");
      case NO_RESULT -> send(call, 200, "");
      default -> {
        if (fault == Fault.FLIPPED_BIT) {
          body[0] ^= 1;
        }
        if (!call.getRequestMethod().equals("GET")) {
          change(call, body);
        } else if (call.getRequestURI().getRawQuery() == null) {
          get(call, fault);
        } else {
          list(call);
        }
      }
    }
  }

  private static String keyOf(HttpExchange call) {
    String path = call.getRequestURI().getPath();
    boolean virtual = String.valueOf(call.getRequestHeaders().getFirst("Host")).startsWith("data.");
    return path.substring(virtual ? 1 : path.indexOf('/', 1) + 1);
  }

  private void change(HttpExchange call, byte[] body) throws IOException {
    String query = String.valueOf(call.getRequestURI().getQuery());
    switch (call.getRequestMethod()) {
      case "PUT" -> put(call, body, query.contains("partNumber"));
      case "POST" -> {
        if (query.contains("uploadId")) {
          ByteArrayOutputStream whole = new ByteArrayOutputStream();
          parts.values().forEach(whole::writeBytes);
          objects.put(keyOf(call), whole.toByteArray());
        }
        send(call, 200, tag("Result", tag("UploadId", 1) + tag("ETag", 1)));
      }
      case "HEAD" -> {
        byte[] bytes = objects.get(keyOf(call));
        call.getResponseHeaders()
            .set("Content-Length", String.valueOf(bytes == null ? 0 : bytes.length));
        send(call, bytes == null ? 404 : 200, "");
      }
      default -> {
        objects.remove(keyOf(call));
        send(call, 204, "");
      }
    }
  }

  private void put(HttpExchange call, byte[] body, boolean isPart) throws IOException {
    String md5 = call.getRequestHeaders().getFirst("Content-MD5");
    if (md5 != null && !md5.equals(Md5Utils.md5AsBase64(body))) {
      refuse(call, 400, "BadDigest");
    } else if (honoursConditions
        && call.getRequestHeaders().containsKey("If-None-Match")
        && objects.containsKey(keyOf(call))) {
      refuse(call, 412, "PreconditionFailed");
    } else {
      if (isPart) {
        parts.put(Integer.valueOf(parameter(call, "partNumber")), body);
      } else {
        objects.put(keyOf(call), body);
      }
      call.getResponseHeaders().set("ETag", etag(body));
      send(call, 200, "");
    }
  }

  private static String parameter(HttpExchange call, String name) {
    Matcher found = Pattern.compile(name + "=([^&]*)").matcher(call.getRequestURI().getRawQuery());
    return found.find() ? URLDecoder.decode(found.group(1), StandardCharsets.UTF_8) : "";
  }

  private void list(HttpExchange call) throws IOException {
    pages.incrementAndGet();
    String prefix = parameter(call, "prefix");
    List<String> keys = objects.keySet().stream().filter(key -> key.startsWith(prefix)).toList();
    int first = Integer.parseInt("0" + parameter(call, "continuation-token"));
    int end = Math.min(keys.size(), first + Integer.parseInt(parameter(call, "max-keys")));
    StringBuilder page =
        new StringBuilder(
            tag("EncodingType", "url")
                + tag("IsTruncated", end < keys.size())
                + tag("NextContinuationToken", end));
    for (String key : keys.subList(first, end)) {
      byte[] bytes = Objects.requireNonNull(objects.get(key));
      page.append(
          tag(
              "Contents",
              tag("Key", URLEncoder.encode(key, StandardCharsets.UTF_8))
                  + tag("Size", bytes.length)
                  + tag("ETag", etag(bytes))
                  + tag("LastModified", "2026-01-01T00:00:00Z")));
    }
    send(call, 200, tag("ListBucketResult", page));
  }

  private void get(HttpExchange call, Fault fault) throws IOException {
    byte[] bytes = objects.get(keyOf(call));
    if (bytes == null) {
      refuse(call, 404, "NoSuchKey");
      return;
    }
    String[] range = String.valueOf(call.getRequestHeaders().getFirst("Range")).split("[=-]", 3);
    boolean whole = fault == Fault.NO_RANGES;
    int first = whole ? 0 : Integer.parseInt(range[1]);
    int end = whole ? bytes.length : Math.min(bytes.length, Integer.parseInt(range[2]) + 1);
    call.getResponseHeaders().set("ETag", etag(bytes));
    if (!whole) {
      call.getResponseHeaders()
          .set("Content-Range", "bytes " + first + "-" + (end - 1) + "/" + bytes.length);
    }
    gets.add(end - first);
    call.sendResponseHeaders(whole ? 200 : 206, end - first);
    int count = fault == Fault.NONE || whole ? end - first : (end - first) / 2;
    sentBytes.addAndGet(count);
    call.getResponseBody().write(bytes, first, count);
    call.getResponseBody().flush();
    if (fault != Fault.STALLED_BODY) {
      call.close();
    }
  }

  private static String etag(byte[] bytes) {
    return "\"" + Arrays.hashCode(bytes) + "\"";
  }

  private static String tag(String name, Object content) {
    return "<" + name + ">" + content + "</" + name + ">";
  }

  /** Returns true, for a {@link Rule}. */
  @CanIgnoreReturnValue
  public boolean refuse(HttpExchange call, int status, String code) throws IOException {
    return send(call, status, tag("Error", tag("Code", code) + tag("Message", signature)));
  }

  @CanIgnoreReturnValue
  static boolean send(HttpExchange call, int status, String body) throws IOException {
    call.sendResponseHeaders(status, body.isEmpty() ? -1 : body.length());
    if (!body.isEmpty()) {
      call.getResponseBody().write(body.getBytes(StandardCharsets.US_ASCII));
    }
    call.close();
    return true;
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdownNow();
  }
}
