package io.regionfs.client;

import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.verbs.disni.FabricSelection;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The device that all clients of this process share. DiSNI has one provider for each process, and
 * the first client decides whether it encrypts, and with which secret.
 */
final class ProcessDevice {
  /** Null until a client has joined. Changed under the lock of this class. */
  private static final AtomicReference<@Nullable Choice> FIRST = new AtomicReference<>();

  private record Choice(boolean encrypts, @Nullable Path secretFile) {}

  private ProcessDevice() {}

  /**
   * @param address of this host
   * @throws IOException if the device cannot be used, or does not encrypt as this client needs it
   */
  static synchronized FabricSelection choose(
      ClientOptions options, InetAddress address, ClusterSecret secret) throws IOException {
    boolean encrypts = options.fabric().encrypts();
    Choice wanted = new Choice(encrypts, encrypts ? options.secretFile() : null);
    Choice first = FIRST.get();
    if (first != null && !first.equals(wanted)) {
      throw new IOException(
          "this process has joined a cluster with another choice of encryption or secret before:"
              + " use a process of its own for this one");
    }
    FabricSelection selection =
        FabricSelection.choose(options.fabric(), address, options.fabric().softDevice(secret));
    FIRST.set(wanted);
    return selection;
  }
}
