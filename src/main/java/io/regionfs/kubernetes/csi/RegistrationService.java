package io.regionfs.kubernetes.csi;

import io.grpc.stub.StreamObserver;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import pluginregistration.InfoRequest;
import pluginregistration.PluginInfo;
import pluginregistration.RegistrationGrpc;
import pluginregistration.RegistrationStatus;
import pluginregistration.RegistrationStatusResponse;

/** Tells the kubelet where the driver listens, so that no registrar has to run beside it. */
final class RegistrationService extends RegistrationGrpc.RegistrationImplBase {
  private static final Logger LOG = LoggerFactory.getLogger(RegistrationService.class);
  private final Path endpoint;

  RegistrationService(Path endpoint) {
    this.endpoint = endpoint;
  }

  @Override
  public void getInfo(InfoRequest request, StreamObserver<PluginInfo> caller) {
    CsiCallRunner.answer(
        caller,
        () ->
            PluginInfo.newBuilder()
                .setType("CSIPlugin")
                .setName(CsiDriver.NAME)
                .setEndpoint(endpoint.toString())
                .addSupportedVersions("1.0.0")
                .build());
  }

  @Override
  public void notifyRegistrationStatus(
      RegistrationStatus request, StreamObserver<RegistrationStatusResponse> caller) {
    if (request.getPluginRegistered()) {
      LOG.info("The kubelet has registered the driver");
    } else {
      LOG.error("The kubelet refuses the driver: {}", request.getError());
    }
    CsiCallRunner.answer(caller, RegistrationStatusResponse::getDefaultInstance);
  }
}
