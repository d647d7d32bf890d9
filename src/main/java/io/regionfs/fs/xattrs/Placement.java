package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.Metadata;
import io.regionfs.metadata.NewInode;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/**
 * Makes files at the homes that their directory asks for. Remembers what directories ask for, and
 * names that in the command. If it is no longer true, the service refuses the command, and it is
 * repeated. So a directory without the attributes costs no call, and a change is followed at once.
 */
public final class Placement {
  private static final byte[] HOME = Metadata.HOME.getBytes(StandardCharsets.UTF_8);
  private static final byte[] STRIPE = Metadata.STRIPE.getBytes(StandardCharsets.UTF_8);
  private static final byte[] REPLICAS = Metadata.REPLICAS.getBytes(StandardCharsets.UTF_8);
  private static final int MOST_ATTEMPTS = 10;
  private static final int MOST_REMEMBERED = 10_000;

  private final Metadata metadata;
  private final HomeChoice choice;
  private final ConcurrentHashMap<InodeId, Wish> wishes = new ConcurrentHashMap<>();

  /** The attributes of a directory; empty if it does not have them. */
  private record Wish(String home, String stripe) {
    private static final Wish NONE = new Wish("", "");
  }

  public Placement(Metadata metadata, HomeChoice choice) {
    this.metadata = metadata;
    this.choice = choice;
  }

  /**
   * @param file with its home at this host. It stays there if it ends with a process, which only
   *     this host can watch.
   * @param make makes the file, or throws what the service answered
   */
  public <T> T make(NewInode file, Function<NewInode, T> make) {
    if (file.exporter() != null) {
      return make.apply(file);
    }
    InodeId parent = file.parent();
    for (int attempt = 1; true; attempt++) {
      Wish wish = wishes.getOrDefault(parent, Wish.NONE);
      try {
        NodeId oldest = wish.home.isEmpty() ? metadata.evictions().homeOfNewFile(parent) : null;
        NodeId home =
            oldest != null && choice.takesFiles(oldest) ? oldest : choice.choose(wish.home);
        return make.apply(file.at(layout(file, wish.stripe, home), wish.home, wish.stripe));
      } catch (FsException e) {
        if (e.errno() != Errno.EREMCHG || attempt == MOST_ATTEMPTS) {
          throw e;
        }
      }
      if (!learn(parent)) {
        metadata.distrustRecentNodes(); // a chosen host is drained or gone
      }
    }
  }

  /** As many stripes as asked for, or as there are hosts for: each replica needs its own. */
  private Layout layout(NewInode file, String wish, NodeId home) {
    if (wish.isEmpty()) {
      return Layout.plain(home);
    }
    StripeWish asked = StripeWish.of(wish);
    List<NodeId> hosts = new ArrayList<>();
    hosts.add(home);
    int replicas = replicas(file);
    hosts.addAll(choice.others(home, asked.hosts() * replicas - 1));
    return Layout.striped(asked.bytes(), hosts.subList(0, Math.max(1, hosts.size() / replicas)));
  }

  private int replicas(NewInode file) {
    String wanted = attribute(file.parent(), REPLICAS);
    return wanted.matches("[1-3]") ? Integer.parseInt(wanted) : file.replicas();
  }

  /** Returns whether the directory asks for something else than was known. */
  private boolean learn(InodeId directory) {
    if (wishes.size() >= MOST_REMEMBERED) {
      wishes.clear();
    }
    Wish wish = new Wish(attribute(directory, HOME), attribute(directory, STRIPE));
    Wish known = wish.equals(Wish.NONE) ? wishes.remove(directory) : wishes.put(directory, wish);
    return !wish.equals(known == null ? Wish.NONE : known);
  }

  private String attribute(InodeId directory, byte[] name) {
    try {
      return new String(metadata.xattr(directory, name), StandardCharsets.UTF_8);
    } catch (FsException e) {
      if (e.errno() != Errno.ENODATA) {
        throw e;
      }
      return "";
    }
  }
}
