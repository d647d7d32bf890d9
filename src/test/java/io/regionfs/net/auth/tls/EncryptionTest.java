package io.regionfs.net.auth.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class EncryptionTest {
  private static final int ROOM = 20_000;

  /** Two ends that exchange their bytes through this test. */
  private static final class Pair implements AutoCloseable {
    final SSLEngine client;
    final SSLEngine server;
    final ByteBuffer toServer = ByteBuffer.allocateDirect(ROOM);
    final ByteBuffer toClient = ByteBuffer.allocateDirect(ROOM);
    final ByteBuffer plain = ByteBuffer.allocateDirect(ROOM);

    Pair(Encryption client, Encryption server) throws IOException {
      this.client = client.client();
      this.server = server.server();
    }

    void handshake() throws SSLException {
      client.beginHandshake();
      server.beginHandshake();
      for (int i = 0; i < 20; i++) {
        step(client, toClient, toServer);
        step(server, toServer, toClient);
      }
      assertThat(client.getHandshakeStatus()).isEqualTo(HandshakeStatus.NOT_HANDSHAKING);
      assertThat(server.getHandshakeStatus()).isEqualTo(HandshakeStatus.NOT_HANDSHAKING);
    }

    private void step(SSLEngine end, ByteBuffer in, ByteBuffer out) throws SSLException {
      switch (end.getHandshakeStatus()) {
        case NEED_WRAP -> end.wrap(ByteBuffer.allocateDirect(0), out);
        case NEED_UNWRAP -> {
          in.flip();
          end.unwrap(in, plain);
          in.compact();
        }
        case NEED_TASK -> end.getDelegatedTask().run();
        default -> {}
      }
    }

    String carry(String text) throws SSLException {
      ByteBuffer sent = ByteBuffer.allocateDirect(ROOM);
      client.wrap(ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)), sent);
      assertThat(StandardCharsets.ISO_8859_1.decode(sent.flip().duplicate()).toString())
          .doesNotContain(text);
      plain.clear();
      server.unwrap(sent, plain);
      return StandardCharsets.UTF_8.decode(plain.flip()).toString();
    }

    @Override
    public void close() {
      Encryption.release(client);
      Encryption.release(server);
    }
  }

  private static void connect(ClusterSecret client, ClusterSecret server) throws IOException {
    try (Pair pair = new Pair(Encryption.with(client), Encryption.with(server))) {
      pair.handshake();
      assertThat(pair.client.getSession().getProtocol()).isEqualTo("TLSv1.3");
      assertThat(pair.carry("marker")).isEqualTo("marker");
    }
  }

  private static void refuse(ClusterSecret client, ClusterSecret server) {
    assertThatThrownBy(() -> connect(client, server))
        .isInstanceOf(SSLException.class)
        .hasStackTraceContaining("not made with the cluster's secret");
  }

  @Test
  void hostsWithTheSameSecretConnect() throws IOException {
    ClusterSecret secret = Secrets.fresh();
    connect(secret, secret);
  }

  @Test
  void hostsWithOtherSecretsDoNot() {
    refuse(Secrets.fresh(), Secrets.fresh());
  }

  @Test
  @Tag("slow")
  void aSecretIsReplacedInThreeSteps() throws IOException {
    String old = Files.readString(Secrets.file());
    String next = Files.readString(Secrets.file());
    List<String> steps = List.of(old, old + next, next + old, next);
    for (int i = 1; i < steps.size(); i++) {
      ClusterSecret before = secretOf(steps.get(i - 1));
      ClusterSecret after = secretOf(steps.get(i));
      connect(before, after);
      connect(after, before);
    }
    refuse(secretOf(old), secretOf(next));
  }

  private static ClusterSecret secretOf(String lines) throws IOException {
    Path file = Secrets.file();
    Files.writeString(file, lines);
    return ClusterSecret.in(file);
  }

  @Test
  void readOnlyHostsConnectAsSuch() throws IOException {
    Path file = Secrets.file();
    ClusterSecret cluster = ClusterSecret.in(file);
    ClusterSecret reader = Secrets.forReadOnlyHost(file);
    assertThat(isReadOnly(reader, cluster)).isTrue();
    assertThat(isReadOnly(cluster, reader)).isFalse();
    assertThat(isReadOnly(cluster, cluster)).isFalse();
    connect(reader, reader);
    try (Pair pair = new Pair(Encryption.with(reader), Encryption.withoutReadOnlyHosts(cluster))) {
      assertThatThrownBy(pair::handshake).isInstanceOf(SSLException.class);
    }
  }

  private static boolean isReadOnly(ClusterSecret client, ClusterSecret server) throws IOException {
    Encryption servers = Encryption.with(server);
    try (Pair pair = new Pair(Encryption.with(client), servers)) {
      pair.handshake();
      return servers.isOfReadOnlyHost(pair.server);
    }
  }

  @Test
  void aRunningProcessUsesTheNewSecret() throws IOException {
    Path file = Secrets.file();
    Encryption running = Encryption.with(ClusterSecret.in(file));
    Files.copy(Secrets.file(), file, java.nio.file.StandardCopyOption.REPLACE_EXISTING);
    try (Pair pair = new Pair(running, Encryption.with(ClusterSecret.in(file)))) {
      pair.handshake();
      assertThat(pair.carry("marker")).isEqualTo("marker");
    }
  }
}
