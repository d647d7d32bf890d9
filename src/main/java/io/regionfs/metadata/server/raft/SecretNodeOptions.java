package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.option.NodeOptions;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.tls.Encryption;
import org.jspecify.annotations.Nullable;

/** The engine's options with the cluster's secret, which {@link EngineRpcFactory} needs. */
final class SecretNodeOptions extends NodeOptions {
  private final ClusterSecret secret;
  private final @Nullable Encryption encryption;

  SecretNodeOptions(ClusterSecret secret, @Nullable Encryption encryption) {
    this.secret = secret;
    this.encryption = encryption;
  }

  ClusterSecret secret() {
    return secret;
  }

  /** Null: the log is not encrypted on its way. */
  @Nullable Encryption encryption() {
    return encryption;
  }
}
