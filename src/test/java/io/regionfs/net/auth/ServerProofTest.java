package io.regionfs.net.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** What a client must send to be served, and a server to be trusted. */
class ServerProofTest {
  private static final InetSocketAddress SERVER = new InetSocketAddress("10.0.0.1", 7470);
  private static final InetAddress CLIENT = new InetSocketAddress("10.0.0.2", 1).getAddress();
  private static final InetAddress OTHER = new InetSocketAddress("10.0.0.3", 1).getAddress();
  private static final byte[] PAYLOAD = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17};

  private final ClusterSecret secret = Secrets.fresh();
  private final AtomicLong nanos = new AtomicLong(-5);
  private final ServerProof server = server(secret, SERVER);

  private ServerProof server(ClusterSecret known, InetSocketAddress address) {
    return new ServerProof(known, ConnectionPurpose.MEMORY, address, nanos::get);
  }

  private static byte[] challenge(ServerProof from, InetAddress client) {
    ServerProof.Answer answer = from.answer(ClientProof.hello(), client);
    assertThat(answer.admission()).isNull();
    assertThat(answer.asks()).isTrue();
    return answer.message();
  }

  private static ClientProof proof(ClusterSecret known, byte[] challenge) throws IOException {
    return ClientProof.answer(known, ConnectionPurpose.MEMORY, challenge, SERVER, PAYLOAD);
  }

  private static void isRefused(ServerProof by, byte[] message, InetAddress client, String why) {
    ServerProof.Answer answer = by.answer(message, client);
    assertThat(answer.admission()).isNull();
    assertThat(answer.asks()).isFalse();
    assertThat(ClientProof.refusal(answer.message())).contains(why);
  }

  @Test
  void bothEndsProveThatTheyKnowTheSecret() throws IOException {
    ClientProof client = proof(secret, challenge(server, CLIENT));
    byte[] padded = Arrays.copyOf(client.message(), 92); // as InfiniBand pads it
    ServerProof.Admission admission =
        Objects.requireNonNull(server.answer(padded, CLIENT).admission());
    assertThat(admission.payload()).startsWith(PAYLOAD).hasSize(ClientProof.PAYLOAD_BYTES);
    byte[] accept = Arrays.copyOf(admission.accept(new byte[] {7, 8}), 196);
    assertThat(client.check(accept)).startsWith(7, 8, 0);
    for (int i = 0; i < Proofs.BYTES; i++) {
      byte[] changed = accept.clone();
      changed[i] ^= 1;
      assertThatIOException().isThrownBy(() -> client.check(changed));
    }
  }

  @Test
  void everyChangedByteIsNoticed() throws IOException {
    byte[] message = proof(secret, challenge(server, CLIENT)).message();
    for (int i = 0; i < Proofs.BYTES; i++) {
      byte[] changed = message.clone();
      changed[i] ^= 1;
      assertThat(server.answer(changed, CLIENT).admission()).as("byte " + i).isNull();
    }
    assertThat(server.answer(message, CLIENT).admission()).isNotNull();
  }

  @Test
  void aProofIsGoodOnceAndForSeconds() throws IOException {
    byte[] message = proof(secret, challenge(server, CLIENT)).message();
    assertThat(server.answer(message, CLIENT).admission()).isNotNull();
    isRefused(server, message, CLIENT, "too late");
    byte[] late = proof(secret, challenge(server, CLIENT)).message();
    nanos.addAndGet(TimeUnit.SECONDS.toNanos(11));
    isRefused(server, late, CLIENT, "too late");
    isRefused(server, message, CLIENT, "too late");
    assertThat(
            server.answer(proof(secret, challenge(server, CLIENT)).message(), CLIENT).admission())
        .isNotNull();
  }

  @Test
  void aProofIsGoodForOneClientServerAndPurpose() throws IOException {
    byte[] challenge = challenge(server, CLIENT);
    byte[] message = proof(secret, challenge).message();
    isRefused(server, message, OTHER, "secret files");
    ClientProof calls =
        ClientProof.answer(secret, ConnectionPurpose.CALLS, challenge, SERVER, PAYLOAD);
    isRefused(server, calls.message(), CLIENT, "secret files");
    InetSocketAddress between = new InetSocketAddress("10.0.0.3", 7470);
    ClientProof misled =
        ClientProof.answer(secret, ConnectionPurpose.MEMORY, challenge, between, PAYLOAD);
    isRefused(server, misled.message(), CLIENT, "secret files");
    isRefused(server(secret, SERVER), message, CLIENT, "too late"); // it was started again
  }

  @Test
  void aServersOwnMessagesProveNothing() throws IOException {
    byte[] challenge = challenge(server, CLIENT);
    isRefused(server, challenge, CLIENT, "demands");
    ClientProof client = proof(secret, challenge);
    assertThatIOException().isThrownBy(() -> client.check(client.message()));
    assertThatIOException().isThrownBy(() -> client.check(challenge));
  }

  @Test
  void whoHasAnotherSecretOrNoneLearnsWhy() throws IOException {
    byte[] wrong = proof(Secrets.fresh(), challenge(server, CLIENT)).message();
    isRefused(server, wrong, CLIENT, "compare the secret files");
    isRefused(server, new byte[0], CLIENT, "--secret-file");
    isRefused(server, new byte[56], CLIENT, "--secret-file");
    ServerProof open = server(ClusterSecret.none(), SERVER);
    isRefused(open, ClientProof.hello(), CLIENT, "has no secret");
    byte[] refusal = open.answer(ClientProof.hello(), CLIENT).message();
    assertThatIOException()
        .isThrownBy(() -> proof(secret, refusal))
        .withMessageContaining("has no secret");
    assertThatIOException()
        .isThrownBy(() -> proof(secret, new byte[0]))
        .withMessageContaining("has no secret");
  }

  @Test
  void withoutASecretOnBothSidesTheBytesStayAsTheyAre() {
    ServerProof open = server(ClusterSecret.none(), SERVER);
    ServerProof.Admission admission =
        Objects.requireNonNull(open.answer(PAYLOAD, CLIENT).admission());
    assertThat(admission.isProven()).isFalse();
    assertThat(admission.payload()).isEqualTo(PAYLOAD);
    assertThat(admission.accept(PAYLOAD)).isEqualTo(PAYLOAD);
  }

  @Test
  void aSecretIsReplacedWithoutAnInterruption() throws IOException {
    Path oldFile = Secrets.file();
    String old = lastLine(oldFile);
    String next = lastLine(Secrets.file());
    Path serversFile = Secrets.file();
    Path clientsFile = Secrets.file();
    Files.writeString(serversFile, old);
    Files.writeString(clientsFile, old);
    ClusterSecret servers = ClusterSecret.in(serversFile);
    ClusterSecret clients = ClusterSecret.in(clientsFile);
    ServerProof changing = server(servers, SERVER);
    for (String both : new String[] {old + next, next + old, next}) {
      Files.writeString(serversFile, both);
      connects(changing, clients);
      Files.writeString(clientsFile, both);
      connects(changing, clients);
    }
    byte[] outdated = proof(ClusterSecret.in(oldFile), challenge(changing, CLIENT)).message();
    isRefused(changing, outdated, CLIENT, "compare the secret files");
  }

  private static String lastLine(Path file) throws IOException {
    return Files.readAllLines(file).get(1) + "\n";
  }

  @Test
  void aReadOnlyHostProvesThatItIsOneAndNothingElse() throws IOException {
    Path file = Secrets.file();
    ClusterSecret cluster = ClusterSecret.in(file);
    ClusterSecret reader = Secrets.forReadOnlyHost(file);
    assertThat(reader.isOfReadOnlyHost()).isTrue();
    assertThat(cluster.isOfReadOnlyHost()).isFalse();
    ServerProof ofCluster = server(cluster, SERVER);
    assertThat(admissionOf(reader, ofCluster).isReadOnly()).isTrue();
    assertThat(admissionOf(cluster, ofCluster).isReadOnly()).isFalse();
    connects(ofCluster, reader);

    ServerProof log = new ServerProof(cluster, ConnectionPurpose.LOG, SERVER);
    byte[] message =
        ClientProof.answer(reader, ConnectionPurpose.LOG, challenge(log, CLIENT), SERVER, PAYLOAD)
            .message();
    isRefused(log, message, CLIENT, "compare the secret files");
  }

  @Test
  void theClusterProvesItselfToAReadOnlyHostByWhatThatKnows() throws IOException {
    Path file = Secrets.file();
    ClusterSecret cluster = ClusterSecret.in(file);
    ServerProof reader = server(Secrets.forReadOnlyHost(file), SERVER);
    isRefused(
        reader, proof(cluster, challenge(reader, CLIENT)).message(), CLIENT, "compare the secret");
    ClientProof proof =
        ClientProof.answerReadOnlyHost(
            cluster, ConnectionPurpose.MEMORY, challenge(reader, CLIENT), SERVER, PAYLOAD);
    ServerProof.Admission admission =
        Objects.requireNonNull(reader.answer(proof.message(), CLIENT).admission());
    assertThat(admission.isReadOnly()).isFalse();
    assertThat(proof.check(admission.accept(PAYLOAD))).startsWith(PAYLOAD);
  }

  private static ServerProof.Admission admissionOf(ClusterSecret known, ServerProof server)
      throws IOException {
    byte[] message = proof(known, challenge(server, CLIENT)).message();
    return Objects.requireNonNull(server.answer(message, CLIENT).admission());
  }

  private static void connects(ServerProof to, ClusterSecret known) throws IOException {
    ClientProof client = proof(known, challenge(to, CLIENT));
    ServerProof.Admission admission = to.answer(client.message(), CLIENT).admission();
    client.check(Objects.requireNonNull(admission).accept(PAYLOAD));
  }
}
