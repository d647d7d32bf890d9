package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.HostSurvey;
import io.regionfs.memory.Regions;
import io.regionfs.memory.placement.Placer;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import java.util.ArrayList;
import java.util.List;

/**
 * Chooses the home of a new file: this host while it has room, then the emptiest one. A directory
 * can ask for another choice. A host that is away, is drained, changes nothing or lends no memory
 * is never chosen.
 *
 * <p>While this host has room, that costs no call. Any other host is asked first ({@link
 * HostSurvey}).
 */
public final class HomeChoice {
  static final String HERE = "here";
  static final String EMPTIEST = "emptiest";

  /** So many hosts that seem full are asked too, for one file. They may be the emptiest by now. */
  private static final int MOST_DOUBTED = 3;

  private final Environment environment;
  private final Metadata metadata;
  private final Regions regions;
  private final NodeId self;
  private final HostSurvey survey;

  public HomeChoice(Environment environment, Metadata metadata, Regions regions, NodeId self) {
    this.environment = environment;
    this.metadata = metadata;
    this.regions = regions;
    this.self = self;
    this.survey = new HostSurvey(environment, metadata, regions);
  }

  /**
   * @param wish {@link #HERE}, {@link #EMPTIEST}, the name of a host, or empty
   */
  NodeId choose(String wish) {
    return switch (wish) {
      case "", HERE -> here();
      case EMPTIEST -> emptiest();
      default -> named(wish);
    };
  }

  boolean takesFiles(NodeId host) {
    List<ClusterNode> asked =
        survey.hints().stream().filter(node -> node.id().equals(host)).toList();
    return (host.equals(self) ? asked : survey.ask(asked).hosts())
        .stream().anyMatch(node -> node.isLoadKnown() && node.mayTakeFiles());
  }

  private NodeId here() {
    return regions.hasRoom() ? self : emptiest();
  }

  /** The named host if it has room. Otherwise, a file is made as if the directory did not ask. */
  private NodeId named(String name) {
    if (metadata.recentNodes().stream()
        .anyMatch(node -> node.id().equals(self) && node.name().equals(name))) {
      return here();
    }
    List<NodeId> found = survey.findWished(1, node -> node.name().equals(name), self);
    return found.isEmpty() ? here() : found.get(0);
  }

  /** Other hosts than a file's home, the emptiest first. */
  List<NodeId> others(NodeId home, int most) {
    return survey.findWished(most, node -> !node.id().equals(home), self);
  }

  private NodeId emptiest() {
    List<ClusterNode> hints = survey.hints();
    NodeId likely = Placer.among(hints).forNewFile(environment.random()).orElse(NodeId.NONE);
    List<ClusterNode> asked = new ArrayList<>(hints);
    asked.removeIf(node -> node.hasRoomFor(0) || node.id().equals(likely));
    while (asked.size() > MOST_DOUBTED) {
      asked.remove(environment.random().nextInt(asked.size()));
    }
    if (asked.isEmpty() && likely.equals(self) && regions.hasRoom()) {
      return self;
    }
    hints.stream().filter(node -> node.id().equals(likely)).forEach(asked::add);
    List<ClusterNode> withRoom =
        survey.ask(asked).hosts().stream().filter(node -> node.hasRoomFor(0)).toList();
    return Placer.among(withRoom).forNewFile(environment.random()).orElseGet(this::emptiestOfAll);
  }

  /** Asks every host. The result may be full: an empty file needs no memory. */
  NodeId emptiestOfAll() {
    return Placer.among(survey.askAll(any -> true, false).hosts())
        .forNewFile(environment.random())
        .or(() -> survey.find(1, any -> true, any -> true).stream().findFirst())
        .orElseThrow(this::noHost);
  }

  private FsException noHost() {
    return new FsException(
        Errno.ENOSPC,
        survey.askAll(any -> true, false).hosts().stream().anyMatch(ClusterNode::drained)
            ? "all hosts that lend memory are drained: run 'regionfs drain --undo HOST'"
            : "no living host lends memory: mount on one with --memory first");
  }
}
