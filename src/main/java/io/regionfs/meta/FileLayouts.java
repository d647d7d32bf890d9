package io.regionfs.meta;

import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.model.ReplicaSet;
import io.regionfs.proto.FileLayout;
import java.util.List;
import java.util.stream.Stream;

/** Reads a {@link FileLayout}. */
public final class FileLayouts {
  private FileLayouts() {}

  /**
   * The layout that releases without layouts describe by these values.
   *
   * @param stripeHosts empty if the file is not striped
   * @param replicas on how many hosts the bytes should be; 0 means 1
   */
  public static Layout unversioned(
      int home, List<Integer> copies, long stripeBytes, List<Integer> stripeHosts, int replicas) {
    int wanted = Math.max(1, replicas);
    ReplicaSet first = new ReplicaSet(new NodeId(home), Messages.nodes(copies), List.of(), wanted);
    return stripeHosts.isEmpty()
        ? new Layout(0, 0, List.of(first))
        : Layout.striped(stripeBytes, Messages.nodes(stripeHosts))
            .withWanted(wanted)
            .withPart(0, first);
  }

  /** The numbers of all nodes that should have bytes of the file, the home first. */
  public static List<Integer> nodes(FileLayout layout) {
    return layout.getStripeHostsCount() > 0
        ? layout.getStripeHostsList()
        : Stream.concat(Stream.of(layout.getHome()), layout.getCopiesList().stream()).toList();
  }
}
