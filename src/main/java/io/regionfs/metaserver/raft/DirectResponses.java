package io.regionfs.metaserver.raft;

import com.alipay.remoting.ProtocolCode;
import com.alipay.remoting.ProtocolManager;
import com.alipay.remoting.RemotingCommand;
import com.alipay.remoting.RemotingContext;
import com.alipay.remoting.rpc.RpcRemoting;
import com.alipay.remoting.rpc.protocol.RpcCommandCode;
import com.alipay.remoting.rpc.protocol.RpcProtocol;
import com.alipay.remoting.rpc.protocol.RpcProtocolV2;
import com.alipay.remoting.rpc.protocol.RpcResponseProcessor;
import io.regionfs.threads.DaemonThreads;
import java.lang.invoke.MethodHandles;
import java.util.concurrent.ExecutorService;

/**
 * Passes the responses of other replicas from the network's thread straight to the executor that
 * the engine has named for each call. Bolt would wake a thread in between that does only that.
 */
final class DirectResponses extends RpcResponseProcessor {
  private DirectResponses() {}

  /** For the whole process. */
  static void install() {
    try {
      MethodHandles.lookup().ensureInitialized(RpcRemoting.class); // registers the protocols
    } catch (IllegalAccessException e) {
      throw new LinkageError("this Bolt registers its protocols in another way", e);
    }
    for (byte code : new byte[] {RpcProtocol.PROTOCOL_CODE, RpcProtocolV2.PROTOCOL_CODE}) {
      var handler = ProtocolManager.getProtocol(ProtocolCode.fromBytes(code)).getCommandHandler();
      handler.registerProcessor(RpcCommandCode.RPC_RESPONSE, new DirectResponses());
      handler.registerDefaultExecutor(DaemonThreads.pool("raft-transport")); // see EngineThreads
    }
  }

  @Override
  public void process(RemotingContext context, RemotingCommand response, ExecutorService pool) {
    doProcess(context, response);
  }
}
