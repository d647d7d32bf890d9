package io.regionfs.metadata.server.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.channel.Channel;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * The connections whose other end has not proved itself yet. There are only a few: for a further
 * one, the oldest is closed.
 */
@SuppressWarnings("FutureReturnValueIgnored") // what fails closes the channel
final class WaitingChannels {
  static final int MOST = 64;

  @GuardedBy("this")
  private final Set<Channel> channels = new LinkedHashSet<>();

  void add(Channel channel) {
    Channel oldest = null;
    synchronized (this) {
      if (channels.size() >= MOST) {
        oldest = channels.iterator().next();
        channels.remove(oldest);
      }
      channels.add(channel);
    }
    if (oldest != null) {
      oldest.close();
    }
  }

  synchronized void remove(Channel channel) {
    channels.remove(channel);
  }
}
