package io.regionfs.caching.origin;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Finds out where the symbolic links of an origin end, as path_resolution(7) does. In the cache, a
 * link that ends within the origin has some ".." that stay below the top, followed by names only.
 * So unless the cache keeps the other links too, no chain of links leads out.
 *
 * <p>For one import. Safe for use by many threads.
 */
final class LinkTargets {
  /** As in Linux. */
  private static final int MOST_LINKS = 40;

  private static final int MOST_REMEMBERED = 10_000;

  private final List<String> top;
  private final Host host;

  /** A million links mostly lead through a few directories. */
  private final Map<List<String>, Optional<Step>> remembered = new ConcurrentHashMap<>();

  /**
   * What a name on the way is.
   *
   * @param target null unless it is a symbolic link
   */
  record Step(boolean isDirectory, @Nullable String target) {}

  /** As {@link OriginTree#look}. */
  @FunctionalInterface
  interface Host {
    @Nullable Step look(List<String> path) throws IOException;
  }

  /**
   * @param inCache the link's target in the cache
   * @param outside what exists where it leads out, from this host's root; else null
   */
  record End(String inCache, boolean leadsOut, @Nullable List<String> outside) {}

  /**
   * @param origin absolute, without symbolic links
   */
  LinkTargets(String origin, Host host) {
    this.top = OriginDirectory.names(origin);
    this.host = host;
  }

  /**
   * @param directory the link's, from the origin
   */
  End resolve(String directory, String target) throws IOException {
    List<String> from = new ArrayList<>(top);
    from.addAll(OriginDirectory.names(directory));
    Walk walk = new Walk(from, target);
    boolean exists = walk.toEnd();
    if (!isInside(walk.at)) {
      String absolute =
          target.startsWith("/") ? target : "/" + String.join("/", from) + "/" + target;
      return new End(absolute, true, exists ? walk.at : null);
    }
    boolean plain = !walk.wasOutside && !hasInnerDotDot(target);
    return new End(plain ? target : way(from, walk.at) + walk.rest(), false, null);
  }

  private static boolean hasInnerDotDot(String target) {
    return OriginDirectory.names(target).stream().dropWhile(".."::equals).anyMatch(".."::equals);
  }

  private boolean isInside(List<String> path) {
    return common(path, top) == top.size();
  }

  /** The number of names with which both paths begin. */
  static int common(List<String> one, List<String> other) {
    int same = 0;
    while (same < Math.min(one.size(), other.size()) && one.get(same).equals(other.get(same))) {
      same++;
    }
    return same;
  }

  private static String way(List<String> from, List<String> to) {
    int common = common(from, to);
    List<String> way = new ArrayList<>(Collections.nCopies(from.size() - common, ".."));
    way.addAll(to.subList(common, to.size()));
    return way.isEmpty() ? "." : String.join("/", way);
  }

  private @Nullable Step lookOnTheWay(List<String> path) throws IOException {
    Optional<Step> step = remembered.get(path);
    if (step == null) {
      step = Optional.ofNullable(host.look(path));
      if (remembered.size() >= MOST_REMEMBERED) {
        remembered.clear();
      }
      remembered.put(List.copyOf(path), step);
    }
    return step.orElse(null);
  }

  /** The resolution of one link. */
  private final class Walk {
    /** From this host's root. No name but the last is a link. */
    private final List<String> at;

    private final Deque<String> left = new ArrayDeque<>();
    private boolean wasOutside;
    private int links;

    Walk(List<String> from, String target) {
      at = new ArrayList<>(from);
      follow(target);
    }

    private void follow(String target) {
      if (target.startsWith("/")) {
        at.clear();
        wasOutside = true;
      }
      if (target.endsWith("/") || target.endsWith("/.")) {
        left.push("."); // the last name has to be a directory
      }
      List<String> names = OriginDirectory.names(target);
      for (int i = names.size() - 1; i >= 0; i--) {
        left.push(names.get(i));
      }
    }

    /** Returns false if a name on the way leads nowhere. */
    boolean toEnd() throws IOException {
      while (!left.isEmpty()) {
        String name = left.peek();
        if (!(name.equals(".") ? skip() : name.equals("..") ? goUp() : goDown())) {
          return false;
        }
        wasOutside |= !isInside(at);
      }
      return true;
    }

    private boolean skip() {
      left.pop();
      return true;
    }

    private boolean goUp() throws IOException {
      List<String> itself = new ArrayList<>(at);
      itself.add(".");
      if (lookOnTheWay(itself) == null) {
        return false; // it may not be searched
      }
      if (!at.isEmpty()) {
        at.removeLast();
      }
      return skip();
    }

    private boolean goDown() throws IOException {
      at.add(left.pop());
      if (left.isEmpty() && isInside(at)) {
        return true; // if this is a link too, the cache has it
      }
      Step step = left.isEmpty() ? host.look(at) : lookOnTheWay(at);
      if (step == null || step.target == null) {
        return step != null && (step.isDirectory || left.isEmpty());
      }
      if (++links > MOST_LINKS) {
        return false;
      }
      at.removeLast();
      follow(step.target);
      return true;
    }

    /** What makes the target fail in the cache as the names that are left do at the origin. */
    String rest() {
      return left.isEmpty() ? "" : "/.";
    }
  }
}
