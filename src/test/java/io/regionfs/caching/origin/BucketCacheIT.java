package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.cli.cache.CacheLogin;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.net.auth.SecretFile;
import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.Bucket;
import io.regionfs.net.s3.MockBucket;
import io.regionfs.net.s3.MockBucket.Fault;
import io.regionfs.net.s3.S3Server;
import io.regionfs.testing.Polling;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Caches of buckets on several mounts, whose nodes have no credentials of their own. */
@SuppressWarnings({"NullAway.Init", "try"}) // set before each test
class BucketCacheIT {
  private final Map<String, String> variables = new HashMap<>();
  private final List<Path> mounted = new ArrayList<>();
  private final byte[] bytes = new byte[(9 << 20) + 1];
  private ClusterFixture mounts;
  private S3Server server;
  private Path first;
  private Path second;

  @BeforeEach
  void start(@TempDir Path disk) throws Exception {
    server = S3Server.startWithTls(disk);
    mounts = new ClusterFixture();
    variables.putAll(server.environment());
    first = mounts.newMountPoint("first");
    second = mounts.newMountPoint("second");
    new Random(1).nextBytes(bytes);
  }

  @AfterEach
  void end() throws Exception {
    try (S3Server store = server;
        ClusterFixture all = mounts) {
      for (Path mount : mounted) {
        all.end(mount);
      }
    }
  }

  private void mountBoth(Object... options) throws Exception {
    mounts.mount(first, options).succeeded();
    mounted.add(first);
    join(second, options);
  }

  private void join(Path mount, Object... options) throws Exception {
    mounts.mount(mount, Shell.words(options, mounts.metadataOf(first))).succeeded();
    mounted.add(0, mount);
  }

  private Shell.Result cache(Object... arguments) throws Exception {
    List<Object> words = new ArrayList<>(List.of("env"));
    variables.forEach((name, value) -> words.add(name + "=" + value));
    words.addAll(List.of(Shell.REGIONFS, "cache"));
    return mounts.shell.run(Shell.words(arguments, words.toArray()));
  }

  private void assertRead(Path file) throws IOException {
    assertThat(Arrays.mismatch(Files.readAllBytes(file), bytes)).as("%s", file).isEqualTo(-1);
  }

  private CacheMessages.Cache listed() {
    return mounts.node(first).control().ask(ControlCommand.CACHE_LIST).caches().get(0);
  }

  private long renewers() {
    return ProcessHandle.allProcesses()
        .flatMap(process -> process.info().commandLine().stream())
        .filter(line -> line.contains(CacheLogin.RENEW) && line.contains(mounts.directory + "/"))
        .count();
  }

  private void writeProfile(AccessKeys keys) throws IOException {
    Path file = mounts.directory.resolve("credentials");
    Files.writeString(
        file,
        "[lab]\naws_access_key_id=%s\naws_secret_access_key=%s\n"
            .formatted(keys.id(), keys.secret()));
    variables.put("AWS_SHARED_CREDENTIALS_FILE", file.toString());
  }

  @Test
  void withASecretAllHostsGetTheKeysAndTheirRenewals() throws Exception {
    Bucket bucket = server.createBucket("data");
    for (String key : List.of("set/a", "set/below/b", "set/changed", "set/removed")) {
      bucket.put(key, ByteBuffer.wrap(bytes));
    }
    SecretFile.create(mounts.directory.resolve("secret"));
    mountBoth("--secret-file", mounts.directory.resolve("secret"));
    variables.put("AWS_SECRET_ACCESS_KEY", "wrong");
    assertThat(cache("add", "s3://data/set", first.resolve("c")).err())
        .hasLineCount(1)
        .contains("the secret key is wrong");
    assertThat(first).isEmptyDirectory();

    writeProfile(S3Server.KEYS);
    assertThat(cache("add", "--profile=lab", "s3://data/set", first.resolve("c")).succeeded().out())
        .contains("4 files");
    assertThat(Files.getAttribute(second.resolve("c"), "unix:mode")).isEqualTo(040700);
    assertRead(second.resolve("c/a"));
    assertRead(first.resolve("c/a"));

    AccessKeys renewed = new AccessKeys("renewed", "secret-of-the-renewal", "");
    server.restartWith(renewed);
    writeProfile(renewed);
    Polling.awaitPassed(
        () -> assertThat(listed().hosts()).allMatch(host -> host.unreachable() == null));
    assertRead(second.resolve("c/below/b"));

    bytes[bytes.length - 1]++;
    bucket.put("set/changed", ByteBuffer.wrap(bytes));
    assertRead(second.resolve("c/changed"));
    bucket.delete("set/removed");
    assertThat(cache("refresh", second.resolve("c")).succeeded().out())
        .contains("0 added, 0 replaced, 1 removed");

    assertThat(
            mounts
                .shell
                .run("grep", "-rls", "secret-of-the", mounts.stateOf(first), mounts.stateOf(second))
                .out())
        .isEmpty();
    assertThat(renewers()).isEqualTo(1);
    cache("remove", second.resolve("c")).succeeded();
    Polling.awaitPassed(() -> assertThat(renewers()).isZero());
  }

  @Test
  void hostsThatReadAtOnceFetchEachByteOnceAndNothingInTheSecondEpoch() throws Exception {
    Bucket bucket = server.createBucket("data");
    Map<String, byte[]> objects = new HashMap<>();
    for (int i = 0; i < 23; i++) {
      objects.put("shard-" + i, Arrays.copyOfRange(bytes, i, i < 3 ? bytes.length : 100_000));
    }
    for (var object : objects.entrySet()) {
      bucket.put(object.getKey(), ByteBuffer.wrap(object.getValue()));
    }
    Path secret = mounts.directory.resolve("secret");
    SecretFile.create(secret);
    mountBoth("--secret-file", secret);
    while (mounted.size() < Rounds.of(3, 8)) {
      join(mounts.newMountPoint("host-" + mounted.size()), "--secret-file", secret);
    }
    cache("add", "s3://data", first.resolve("c")).succeeded();

    readOnAllHosts(objects);
    CacheMessages.Cache loaded = listed();
    assertThat(loaded.loadedBytes()).isBetween(loaded.bytes(), loaded.bytes() * 11 / 10);
    server.kill();
    readOnAllHosts(objects);
  }

  /** Each host has an order of its own. */
  private void readOnAllHosts(Map<String, byte[]> objects) throws Exception {
    List<FutureTask<Boolean>> readers = new ArrayList<>();
    for (Path mount : mounted) {
      List<String> names = new ArrayList<>(objects.keySet());
      Collections.shuffle(names, new Random(readers.size()));
      Runnable epoch =
          () ->
              names.forEach(name ->
                  assertThat(mount.resolve("c/" + name)).hasBinaryContent(objects.get(name)));
      FutureTask<Boolean> reader = new FutureTask<>(epoch, true);
      new Thread(reader).start();
      readers.add(reader);
    }
    for (FutureTask<Boolean> reader : readers) {
      reader.get(Shell.PATIENCE.toSeconds(), TimeUnit.SECONDS);
    }
  }

  @Test
  void withoutASecretOneHostReadsForAllAndAFailedPageRemovesNothing() throws Exception {
    try (MockBucket mock = new MockBucket()) {
      IntStream.range(0, 1100).forEach(i -> mock.objects.put("small/" + i, new byte[1]));
      mock.objects.put("large", bytes);
      mountBoth("--no-secret");
      variables.putAll(
          Map.of("AWS_ENDPOINT_URL", mock.endpoint().url(), "AWS_SESSION_TOKEN", "token"));
      cache("add", "--share", "s3://data", first.resolve("c")).succeeded();
      assertThat(mock.sentBytes).hasValue(0);

      mock.faults.addAll(Collections.nCopies(3, Fault.BUSY));
      assertRead(second.resolve("c/large"));
      assertRead(first.resolve("c/large"));
      assertThat(mock.sentBytes.get()).isLessThan(bytes.length * 11L / 10);
      assertThat(mock.signature).endsWith(" token");
      assertThat(Files.getAttribute(second.resolve("c/large"), "unix:mode")).isEqualTo(0100644);

      mock.objects.remove("large");
      mock.faults.addAll(List.of(Fault.NONE, Fault.NONE)); // a check, and the first page
      mock.faults.addAll(Collections.nCopies(3, Fault.WEB_PAGE));
      assertThat(cache("refresh", first.resolve("c")).err()).contains("no valid listing");
      assertThat(first.resolve("c/large")).exists();
      assertThat(first.resolve("c/small/999")).exists();
      assertThat(listed().hosts())
          .filteredOn(host -> host.name().equals("second"))
          .singleElement()
          .extracting(CacheMessages.Host::unreachable)
          .asString()
          .contains("no keys");
      assertThat(cache("add", "--no-sign-request", "s3://data/typo", first.resolve("d")).err())
          .contains("no key begins with s3://data/typo/");
    }
  }

  @Test
  void sequentialReadersMakeLargeRequestsWhicheverHostLoads() throws Exception {
    try (MockBucket mock = new MockBucket()) {
      int files = 5;
      IntStream.range(0, files).forEach(i -> mock.objects.put("shard-" + i, bytes));
      mountBoth();
      variables.put("AWS_ENDPOINT_URL", mock.endpoint().url());
      cache("add", "s3://data", first.resolve("c")).succeeded();
      for (int i = 0; i < files; i++) {
        assertRead(second.resolve("c/shard-" + i));
      }
      assertThat(mock.gets).filteredOn(length -> length > 4 << 20).hasSizeGreaterThan(files / 2);
      assertThat(mock.sentBytes.get()).isLessThan(files * (bytes.length * 11L / 10));
    }
  }
}
