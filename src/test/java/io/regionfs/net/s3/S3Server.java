package io.regionfs.net.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.testing.Ports;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** MinIO on the loopback address. {@code scripts/setup --tests} installs it. */
public final class S3Server implements AutoCloseable {
  public static final AccessKeys KEYS = new AccessKeys("regionfs-test", "secret-of-the-test", "");
  public static final String REGION = "test-1";

  private final Path directory;
  private final boolean tls;
  private final int port;
  private final List<Bucket> clients = new ArrayList<>();
  private volatile AccessKeys keys = KEYS;
  private @Nullable Process process;

  private S3Server(Path directory, boolean tls) throws IOException {
    this.directory = Files.createDirectories(directory);
    this.tls = tls;
    this.port = Ports.reservePair(InetAddress.getLoopbackAddress());
    if (tls) {
      makeCertificate();
    }
    restart();
  }

  /** Skips the test if the server is not installed. */
  public static S3Server start(Path directory) throws IOException {
    return new S3Server(directory, false);
  }

  public static S3Server startWithTls(Path directory) throws IOException {
    return new S3Server(directory, true);
  }

  /** Skips the test if it is not installed. */
  public static Path program() {
    String cache =
        System.getenv().getOrDefault("XDG_CACHE_HOME", System.getenv("HOME") + "/.cache");
    Path program = Path.of(cache, "regionfs/s3/bin/minio");
    assumeTrue(Files.isExecutable(program), "no S3 server: run scripts/setup --tests");
    return program;
  }

  /** A line of bash that defines the functions of s3.sh, for hosts that are namespaces. */
  public static String shellFunctions() {
    return ShellQuoting.command("export", "S3_SERVER=" + program())
        + "; "
        + ShellQuoting.command(
            "source", Path.of("src/test/resources/io/regionfs/s3.sh").toAbsolutePath());
  }

  private void makeCertificate() throws IOException {
    String command =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test"
            + " -addext subjectAltName=IP:127.0.0.1 -keyout private.key -out public.crt";
    Path certs = Files.createDirectories(directory.resolve("certs"));
    assertThat(
            new ProcessBuilder(command.split(" ", -1))
                .directory(certs.toFile())
                .start()
                .onExit()
                .join()
                .exitValue())
        .isZero();
  }

  public Path certificate() {
    return directory.resolve("certs/public.crt");
  }

  public String endpoint() {
    return (tls ? "https" : "http") + "://127.0.0.1:" + port;
  }

  public Endpoint access() throws IOException {
    return new Endpoint(
        endpoint(), REGION, false, tls ? Authorities.in(certificate()) : Authorities.PUBLIC);
  }

  /** With these variables, a command reaches this server and no other. */
  public Map<String, String> environment() {
    Map<String, String> all = new HashMap<>();
    all.put("AWS_ENDPOINT_URL", endpoint());
    all.put("AWS_REGION", REGION);
    all.put("AWS_ACCESS_KEY_ID", keys.id());
    all.put("AWS_SECRET_ACCESS_KEY", keys.secret());
    all.put("AWS_CA_BUNDLE", tls ? certificate().toString() : "");
    all.put("no_proxy", "*");
    all.put("AWS_EC2_METADATA_DISABLED", "true");
    List.of("AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE")
        .forEach(name -> all.put(name, "/dev/null"));
    List.of("AWS_ENDPOINT_URL_S3", "AWS_PROFILE", "AWS_SESSION_TOKEN")
        .forEach(name -> all.put(name, ""));
    return all;
  }

  /** Returns a client, which closes with the server. */
  public Bucket createBucket(String name) throws IOException {
    Bucket bucket = open("s3://" + name);
    var _ =
        bucket.call("", (client, watched) -> client.createBucket(create -> create.bucket(name)));
    return bucket;
  }

  public Bucket open(String address) throws IOException {
    Bucket bucket = new Bucket(BucketAddress.parse(address), access(), () -> keys);
    clients.add(bucket);
    return bucket;
  }

  /** The former keys are refused afterwards. */
  public void restartWith(AccessKeys other) throws IOException {
    keys = other;
    restart();
  }

  /** Returns when the server answers, at the same port and with the same objects. */
  public void restart() throws IOException {
    kill();
    ProcessBuilder server =
        new ProcessBuilder(
            program().toString(),
            "server",
            "--quiet",
            "--certs-dir=certs",
            "--address=127.0.0.1:" + port,
            directory.resolve("data").toAbsolutePath().toString());
    server.environment().clear();
    server
        .environment()
        .putAll(
            Map.of(
                "MINIO_ROOT_USER",
                keys.id(),
                "MINIO_ROOT_PASSWORD",
                keys.secret(),
                "MINIO_SITE_REGION",
                REGION,
                "MINIO_UPDATE",
                "off",
                "MINIO_BROWSER",
                "off",
                "HOME",
                directory.toString()));
    process =
        server
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(directory.resolve("log").toFile())
            .start();
    try {
      var _ = open("s3://any").call("", (client, watched) -> client.listBuckets());
    } catch (IOException e) {
      kill();
      throw new IOException(Files.readString(directory.resolve("log")), e);
    }
  }

  public void kill() {
    if (process != null) {
      process.destroyForcibly().onExit().join();
    }
  }

  @Override
  public void close() {
    kill();
    clients.forEach(Bucket::close);
  }
}
