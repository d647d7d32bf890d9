package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.error.RemotingException;
import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.InvokeContext;
import com.alipay.sofa.jraft.rpc.impl.BoltRpcClient;
import com.alipay.sofa.jraft.util.Endpoint;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The engine's client for other replicas. It gives Bolt only IP addresses. Bolt would look a name
 * up in the calling thread, which may hold the engine's lock.
 */
final class EngineClient extends BoltRpcClient {
  private final PeerLookups lookups;
  private volatile @Nullable ReplicatorGroup replicators;

  EngineClient(PeerLookups.NameServer names) {
    super(new com.alipay.remoting.rpc.RpcClient());
    lookups = new PeerLookups(names, super::closeConnection);
  }

  @Override
  public void registerConnectEventListener(ReplicatorGroup group) {
    replicators = group;
    super.registerConnectEventListener(group);
  }

  /** The leader's senders, one for each follower. */
  ReplicatorGroup replicators() {
    return Objects.requireNonNull(replicators, "the engine has not started");
  }

  @Override
  public boolean checkConnection(Endpoint peer) {
    return lookups.find(peer).filter(super::checkConnection).isPresent();
  }

  @Override
  public boolean checkConnection(Endpoint peer, boolean connects) {
    return lookups
        .find(peer)
        .filter(address -> super.checkConnection(address, connects))
        .isPresent();
  }

  @Override
  public void closeConnection(Endpoint peer) {
    lookups.find(peer).ifPresent(super::closeConnection);
  }

  @Override
  public Object invokeSync(Endpoint peer, Object request, InvokeContext context, long millis)
      throws InterruptedException, RemotingException {
    return super.invokeSync(address(peer), request, context, millis);
  }

  @Override
  public void invokeAsync(
      Endpoint peer, Object request, InvokeContext context, InvokeCallback callback, long millis)
      throws InterruptedException, RemotingException {
    super.invokeAsync(
        address(peer), request, context, EngineThreads.inOurThreads(callback), millis);
  }

  private Endpoint address(Endpoint peer) throws RemotingException {
    return lookups
        .find(peer)
        .orElseThrow(() -> new RemotingException("no address is known for " + peer.getIp()));
  }

  @Override
  public void shutdown() {
    lookups.close();
    super.shutdown();
  }
}
