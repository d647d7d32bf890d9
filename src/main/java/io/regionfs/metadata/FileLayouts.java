package io.regionfs.metadata;

import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.proto.FileLayout;
import java.util.List;

/** Converts layouts from and to the census's {@link FileLayout} and the fields of old releases. */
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
    ReplicaSet first =
        new ReplicaSet(new NodeId(home), ProtoConversions.nodes(copies), List.of(), wanted);
    return stripeHosts.isEmpty()
        ? new Layout(0, 0, List.of(first))
        : Layout.striped(stripeBytes, ProtoConversions.nodes(stripeHosts))
            .withWanted(wanted)
            .withPart(0, first);
  }

  /** Whether a release without layouts can use the file: it has one part, or plain stripes. */
  public static boolean isKnownToOldNodes(Layout layout) {
    return !layout.hasSeveralParts()
        || layout.parts().stream().allMatch(part -> part.start() == 0 && !part.hasBackups());
  }

  public static Layout layout(FileLayout message) {
    // The fields of old releases do not have the length of a stripe, which does not matter here.
    return message.hasLayout()
        ? ProtoConversions.layout(message.getLayout())
        : unversioned(
            message.getHome(),
            message.getCopiesList(),
            1,
            message.getStripeHostsList(),
            message.getReplicas());
  }

  /**
   * @param unreported whether the file was opened for writing, and no size above 0 was reported
   */
  public static FileLayout message(Layout layout, boolean unreported) {
    FileLayout.Builder message =
        FileLayout.newBuilder()
            .setHome(layout.home().value())
            .addAllCopies(ProtoConversions.numbers(layout.part(0).inSync()))
            .setReplicas(layout.wanted() > 1 ? layout.wanted() : 0)
            .setUnreported(unreported);
    if (layout.hasSeveralParts()) {
      message.addAllStripeHosts(ProtoConversions.numbers(layout.primaries()));
    }
    if (!isKnownToOldNodes(layout)) {
      message.setLayout(ProtoConversions.layout(layout));
    }
    return message.build();
  }
}
