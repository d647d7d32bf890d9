package io.regionfs.kubernetes.csi;

import com.google.protobuf.BoolValue;
import csi.v1.Csi.GetPluginCapabilitiesRequest;
import csi.v1.Csi.GetPluginCapabilitiesResponse;
import csi.v1.Csi.GetPluginInfoRequest;
import csi.v1.Csi.GetPluginInfoResponse;
import csi.v1.Csi.PluginCapability;
import csi.v1.Csi.PluginCapability.Service;
import csi.v1.Csi.PluginCapability.VolumeExpansion;
import csi.v1.Csi.ProbeRequest;
import csi.v1.Csi.ProbeResponse;
import csi.v1.IdentityGrpc;
import io.grpc.stub.StreamObserver;
import io.regionfs.base.model.Release;

/** Says what the driver is, and whether it is ready. */
final class IdentityService extends IdentityGrpc.IdentityImplBase {
  private final HostMount mount;

  IdentityService(HostMount mount) {
    this.mount = mount;
  }

  @Override
  public void getPluginInfo(
      GetPluginInfoRequest request, StreamObserver<GetPluginInfoResponse> caller) {
    CsiCallRunner.answer(
        caller,
        () ->
            GetPluginInfoResponse.newBuilder()
                .setName(CsiDriver.NAME)
                .setVendorVersion(Release.version())
                .build());
  }

  @Override
  public void getPluginCapabilities(
      GetPluginCapabilitiesRequest request, StreamObserver<GetPluginCapabilitiesResponse> caller) {
    CsiCallRunner.answer(
        caller,
        () ->
            GetPluginCapabilitiesResponse.newBuilder()
                .addCapabilities(
                    PluginCapability.newBuilder()
                        .setService(Service.newBuilder().setType(Service.Type.CONTROLLER_SERVICE)))
                .addCapabilities(
                    PluginCapability.newBuilder()
                        .setVolumeExpansion(
                            VolumeExpansion.newBuilder().setType(VolumeExpansion.Type.ONLINE)))
                .build());
  }

  @Override
  public void probe(ProbeRequest request, StreamObserver<ProbeResponse> caller) {
    CsiCallRunner.answer(
        caller, () -> ProbeResponse.newBuilder().setReady(BoolValue.of(mount.isMounted())).build());
  }
}
