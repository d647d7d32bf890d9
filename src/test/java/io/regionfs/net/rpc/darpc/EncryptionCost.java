package io.regionfs.net.rpc.darpc;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import io.regionfs.net.auth.tls.Encryption;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.FabricSelection;
import io.regionfs.net.verbs.soft.SeatedDevice;
import io.regionfs.net.verbs.soft.SoftDeviceOptions;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Measures what the secret and encryption cost on the software device: calls, and one-sided reads
 * of 4 KiB and 1 MiB, one at a time between two ends in this process. Each round measures all three
 * kinds of connections in turn. Prints JSON. Run by scripts/bench.
 */
public final class EncryptionCost {
  private static final Duration LONG = Duration.ofSeconds(30);
  private static final int LARGE = 1 << 20;
  private static final int SMALL = 4 << 10;
  private static final String[] KINDS = {"plain", "secret", "encrypted"};

  private final long nanos;
  private final Map<String, List<Double>> rates = new LinkedHashMap<>();

  private EncryptionCost(long nanos) {
    this.nanos = nanos;
  }

  /** ROUNDS MILLISECONDS, for each measurement. */
  public static void main(String[] arguments) throws Exception {
    int rounds = Integer.parseInt(arguments[0]);
    EncryptionCost cost = new EncryptionCost(Long.parseLong(arguments[1]) * 1_000_000);
    ClusterSecret secret = Secrets.fresh();
    for (int round = 0; round <= rounds; round++) {
      if (round == 1) {
        cost.rates.clear(); // the first one warms up
      }
      for (int i = 0; i < KINDS.length; i++) {
        String kind = KINDS[(i + round) % KINDS.length];
        cost.measure(kind, kind.equals("plain") ? ClusterSecret.none() : secret);
      }
    }
    System.out.println(cost.json());
  }

  private void measure(String kind, ClusterSecret secret) throws Exception {
    Encryption encryption = kind.equals("encrypted") ? Encryption.with(secret) : null;
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    try (SeatedDevice device =
        new SeatedDevice(SoftDeviceOptions.defaults().withEncryption(encryption))) {
      try (DarpcTransport transport =
              new DarpcTransport(DarpcOptions.defaults(), null, secret, false);
          RpcServer server =
              transport.serve(
                  any, (request, responder) -> responder.reply(Reply.getDefaultInstance()));
          RpcClient client = transport.client(server.address())) {
        Request request =
            Request.newBuilder()
                .setQuery(Query.newBuilder().setService(Ping.getDefaultInstance()))
                .build();
        add("calls_" + kind, () -> client.call(request, LONG));
      }
      transfers(kind, secret, device.address(), any);
    }
  }

  private void transfers(
      String kind, ClusterSecret secret, InetAddress address, InetSocketAddress any)
      throws Exception {
    FabricSelection selection =
        FabricSelection.choose(FabricRequest.soft(), address, SoftDeviceOptions.defaults());
    long from = RawMemory.allocate(LARGE);
    long to = RawMemory.allocate(LARGE);
    RawMemory.fill(from, LARGE, (byte) 1);
    RawMemory.fill(to, LARGE, (byte) 1);
    try (Fabric home = selection.open(secret);
        Fabric borrower = selection.open(secret);
        FabricListener listener = home.listen(any);
        RegisteredMemory remote = home.register(from, LARGE, Access.REMOTE_WRITE);
        RegisteredMemory local = borrower.register(to, LARGE, Access.LOCAL);
        Connection connection = borrower.connect(listener.address(), LONG)) {
      for (int bytes : new int[] {SMALL, LARGE}) {
        Batch batch = connection.newBatch();
        batch.read(to, local.localKey(), remote.remoteAddress(), remote.remoteKey(), bytes);
        add(
            (bytes == SMALL ? "read_4k_" : "read_1m_") + kind,
            () -> connection.execute(batch, LONG));
      }
    } finally {
      RawMemory.free(from);
      RawMemory.free(to);
    }
  }

  private interface Step {
    void run() throws Exception;
  }

  private void add(String name, Step step) throws Exception {
    long start = System.nanoTime();
    long count = 0;
    for (; System.nanoTime() - start < nanos; count++) {
      step.run();
    }
    double perSecond = count * 1e9 / (System.nanoTime() - start);
    rates.computeIfAbsent(name, key -> new ArrayList<>()).add(perSecond);
  }

  /** The median rate of each kind. */
  private String json() {
    Map<String, Double> figures = new LinkedHashMap<>();
    rates.forEach((name, values) -> figures.put(name, median(values)));
    return figures.entrySet().stream()
        .map(one -> String.format(Locale.ROOT, "\"%s\": %.3f", one.getKey(), one.getValue()))
        .collect(Collectors.joining(", ", "{", "}"));
  }

  private static double median(List<Double> values) {
    return values.stream().sorted().skip(values.size() / 2).findFirst().orElse(Double.NaN);
  }
}
