package io.regionfs.metadata.client;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcTransport;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replicas of the metadata service that a client knows: the configured ones, the {@link
 * CurrentVoters}, and those that replicas have named as their leader. Safe for use by many threads.
 */
public final class KnownMetaReplicas implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(KnownMetaReplicas.class);

  /** With so many known replicas, the client takes no more from hints about the leader. */
  private static final int MOST = 64;

  /** Null if the caller provided the clients; then no others can be made. */
  private final @Nullable Function<InetSocketAddress, RpcClient> connector;

  private final List<Replica> known = new CopyOnWriteArrayList<>();
  private final CurrentVoters current;

  /** One of them. */
  static final class Replica {
    private final RpcClient client;
    private final @Nullable InetSocketAddress address;

    private Replica(RpcClient client, @Nullable InetSocketAddress address) {
      this.client = client;
      this.address = address;
    }

    RpcClient client() {
      return client;
    }

    @Override
    public String toString() {
      return address == null ? "a metadata service" : SocketAddressText.of(address);
    }
  }

  private KnownMetaReplicas(
      @Nullable Function<InetSocketAddress, RpcClient> connector, CurrentVoters current) {
    this.connector = connector;
    this.current = current;
  }

  /**
   * Calls replicas over this transport: those at these addresses, and those that they name as their
   * leader. {@link #close} closes the clients but not the transport.
   */
  @MustBeClosed
  public static KnownMetaReplicas at(List<InetSocketAddress> addresses, RpcTransport transport) {
    return at(addresses, new CurrentVoters(), transport);
  }

  /** The same for one of several clients of a process. */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // closed by the returned object
  public static KnownMetaReplicas at(
      List<InetSocketAddress> addresses, CurrentVoters current, RpcTransport transport) {
    KnownMetaReplicas replicas = new KnownMetaReplicas(transport::client, current);
    addresses.forEach(address -> replicas.find(address, Integer.MAX_VALUE));
    return replicas.checked();
  }

  /** Calls only the replicas behind these clients. The caller closes the clients. */
  static KnownMetaReplicas of(List<RpcClient> clients) {
    KnownMetaReplicas replicas = new KnownMetaReplicas(null, new CurrentVoters());
    clients.forEach(client -> replicas.known.add(new Replica(client, null)));
    return replicas.checked();
  }

  private KnownMetaReplicas checked() {
    if (known.isEmpty()) {
      throw new IllegalArgumentException("no metadata service given");
    }
    return this;
  }

  /** Takes the voters that the leader has named. */
  void learn(List<String> voters) {
    current.learn(voters);
  }

  /** The voters come first. The others may be further addresses of theirs, or newer voters. */
  private List<Replica> all() {
    Stream<Replica> voters =
        current.or(List.of()).stream()
            .flatMap(address -> Stream.ofNullable(find(address, Integer.MAX_VALUE)));
    return Stream.concat(voters, known.stream()).distinct().toList();
  }

  Replica first() {
    return all().get(0);
  }

  /** The next replica to try when this one did not answer. */
  Replica after(Replica replica) {
    List<Replica> all = all();
    return all.get((all.indexOf(replica) + 1) % all.size());
  }

  List<Replica> others(Replica replica) {
    return all().stream().filter(other -> other != replica).toList();
  }

  /** The replica at the address that another replica gave; null if it cannot be called. */
  @Nullable Replica find(String address) {
    if (address.isEmpty()) {
      return null;
    }
    try {
      return find(CurrentVoters.parse(address), MOST);
    } catch (FsException e) {
      LOG.warn("A replica of the metadata service named a leader without an address", e);
      return null;
    }
  }

  private @Nullable Replica find(InetSocketAddress address, int most) {
    Replica replica = lookUp(address);
    if (replica != null || connector == null) {
      return replica;
    }
    synchronized (this) {
      replica = lookUp(address);
      if (replica == null && known.size() < most) {
        replica = new Replica(connector.apply(address), address);
        known.add(replica);
      }
      return replica;
    }
  }

  private @Nullable Replica lookUp(InetSocketAddress address) {
    for (Replica replica : known) {
      if (address.equals(replica.address)) {
        return replica;
      }
    }
    return null;
  }

  @Override
  public void close() {
    if (connector != null) {
      known.forEach(replica -> replica.client.close());
    }
  }
}
