package io.regionfs.jobs.agent;

import io.regionfs.base.model.UserInput;
import io.regionfs.daemon.options.GenericMountOptions;
import io.regionfs.net.verbs.disni.FabricRequest;
import io.regionfs.net.verbs.disni.Pinning;
import io.regionfs.net.verbs.lanes.LaneOptions;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The mount options that say how a node uses its RDMA device. The probe, the metadata replicas and
 * the agents use the device in the same way.
 */
public record RdmaOptions(Pinning pinning, @Nullable Integer trafficClass) {

  /**
   * @param lists of {@code -o}
   * @throws IllegalArgumentException if the traffic class is wrong
   */
  public static RdmaOptions of(List<String> lists) {
    Optional<String> trafficClass = GenericMountOptions.valueOf("traffic-class", lists);
    if (trafficClass.isPresent() && !trafficClass.get().matches("\\+?\\d{1,9}")) {
      throw new IllegalArgumentException("-o traffic_class takes a number from 0 to 255");
    }
    return new RdmaOptions(
        GenericMountOptions.valueOf("pin", lists)
            .flatMap(text -> UserInput.choice(text, Pinning.values()))
            .orElse(Pinning.AUTO),
        trafficClass.map(Integer::valueOf).orElse(null));
  }

  /** Those of the cluster's first host. */
  static RdmaOptions of(ClusterPlan plan) {
    return of(plan.members().get(0).settings().options());
  }

  /**
   * @throws IllegalArgumentException if the traffic class is out of range
   */
  public FabricRequest request(FabricRequest.Wish wish) {
    return request(wish, LaneOptions.ONE);
  }

  FabricRequest request(FabricRequest.Wish wish, LaneOptions lanes) {
    return new FabricRequest(wish, null, pinning, false, trafficClass, lanes);
  }
}
