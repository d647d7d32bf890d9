package io.regionfs.metadata.client;

import io.regionfs.base.model.SocketAddressText;
import io.regionfs.metadata.ProtoConversions;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.function.Consumer;

/**
 * The addresses of the metadata service's voters, as the leader has last named them in a lease
 * renewal. All clients of a process share them, so an idle client still finds a service whose
 * replicas have all been replaced. Safe for use by many threads.
 */
public final class CurrentVoters {
  private volatile List<InetSocketAddress> addresses = List.of();
  private volatile Consumer<List<InetSocketAddress>> listener = _ -> {};

  /** The current addresses, or the configured ones while no others are known. */
  public List<InetSocketAddress> or(List<InetSocketAddress> configured) {
    List<InetSocketAddress> known = addresses;
    return known.isEmpty() ? configured : known;
  }

  /** Sets the only listener. It gets the changes in their order. */
  public void onChange(Consumer<List<InetSocketAddress>> listener) {
    this.listener = listener;
  }

  /** Takes a new list of {@link SocketAddressText}s. An empty list is ignored. */
  public synchronized void learn(List<String> names) {
    List<InetSocketAddress> named = names.stream().map(CurrentVoters::parse).toList();
    if (!named.isEmpty() && !named.equals(addresses)) {
      addresses = named;
      listener.accept(named);
    }
  }

  /** EPROTO if the name is no address. */
  static InetSocketAddress parse(String name) {
    return SocketAddressText.named(name).orElseGet(() -> ProtoConversions.address(name));
  }
}
