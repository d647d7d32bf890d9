package io.regionfs.metadata.state;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.Fingerprint;
import io.regionfs.proto.Command;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SnapshotAnswer;
import io.regionfs.proto.SnapshotSession;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The sessions of clients. Each keeps the replies that its client may still ask for again, so that
 * a repeated command is applied only once. A client reports up to which sequence number it has
 * received the replies, and these are removed. Only commands end a session.
 */
final class ReplyCache {
  /**
   * The largest number of replies kept for a client. A client never has more commands in progress,
   * so a reply that it can ask for is never missing.
   */
  private static final int MAX_PER_CLIENT = 4096;

  private final TreeMap<Long, Client> clients = new TreeMap<>();

  private static final class Client {
    private final TreeMap<Long, Reply> replyCache = new TreeMap<>();
    private long acknowledged;
    private long lastHeard;
  }

  /** Returns the reply if the command was applied before; null if it is new. */
  @Nullable Reply repeated(long clientId, long sequence) {
    Client client = clients.get(clientId);
    if (client == null) {
      return null;
    }
    Reply answer = client.replyCache.get(sequence);
    if (answer == null && sequence <= client.acknowledged) {
      return FixedReplies.refusal(Errno.EIO, "a command that was answered before came again");
    }
    return answer;
  }

  /** Whether the command may run: its client has a session, or the command opens one. */
  boolean mayRun(Command command) {
    return command.getOperation().hasOpenSession() || hasSession(command.getClientId());
  }

  boolean hasSession(long clientId) {
    return clients.containsKey(clientId);
  }

  /** Keeps the reply to a command. Opens the client's session if there is none. */
  void keep(Command command, Reply reply, long now) {
    Client client = clients.computeIfAbsent(command.getClientId(), id -> new Client());
    client.lastHeard = now;
    client.replyCache.put(command.getSequence(), reply);
    client.acknowledged = Math.max(client.acknowledged, command.getAcknowledged());
    client.replyCache.headMap(client.acknowledged, true).clear();
    while (client.replyCache.size() > MAX_PER_CLIENT) {
      client.acknowledged = client.replyCache.firstKey();
      client.replyCache.remove(client.acknowledged);
    }
  }

  void end(List<Long> ids) {
    ids.forEach(clients::remove);
  }

  List<Long> clients() {
    return List.copyOf(clients.keySet());
  }

  long lastHeard(long clientId) {
    Client client = clients.get(clientId);
    return client == null ? 0 : client.lastHeard;
  }

  List<SnapshotSession> records() {
    List<SnapshotSession> records = new ArrayList<>(clients.size());
    clients.forEach((id, client) -> {
      SnapshotSession.Builder session =
          SnapshotSession.newBuilder()
              .setClient(id)
              .setAcknowledged(client.acknowledged)
              .setLastHeard(client.lastHeard);
      client.replyCache.forEach(
          (sequence, reply) -> session.addAnswersBuilder().setSequence(sequence).setReply(reply));
      records.add(session.build());
    });
    return records;
  }

  void restore(SnapshotSession record) {
    Client client = new Client();
    client.acknowledged = record.getAcknowledged();
    client.lastHeard = record.getLastHeard();
    for (SnapshotAnswer answer : record.getAnswersList()) {
      client.replyCache.put(answer.getSequence(), answer.getReply());
    }
    clients.put(record.getClient(), client);
  }

  void addTo(Fingerprint print) {
    for (Map.Entry<Long, Client> entry : clients.entrySet()) {
      Client client = entry.getValue();
      print.add(entry.getKey()).add(client.acknowledged).add(client.lastHeard);
      client.replyCache.forEach((sequence, reply) -> print.add(sequence).add(reply.toByteString()));
    }
  }
}
