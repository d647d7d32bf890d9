package io.regionfs.kubernetes.csi;

import csi.v1.ControllerGrpc;
import csi.v1.Csi.CapacityRange;
import csi.v1.Csi.ControllerExpandVolumeRequest;
import csi.v1.Csi.ControllerExpandVolumeResponse;
import csi.v1.Csi.ControllerGetCapabilitiesRequest;
import csi.v1.Csi.ControllerGetCapabilitiesResponse;
import csi.v1.Csi.ControllerServiceCapability.RPC;
import csi.v1.Csi.CreateVolumeRequest;
import csi.v1.Csi.CreateVolumeResponse;
import csi.v1.Csi.DeleteVolumeRequest;
import csi.v1.Csi.DeleteVolumeResponse;
import csi.v1.Csi.ValidateVolumeCapabilitiesRequest;
import csi.v1.Csi.ValidateVolumeCapabilitiesResponse;
import csi.v1.Csi.Volume;
import csi.v1.Csi.VolumeCapability;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.List;

/** Makes, expands and deletes the volumes of claims. The driver of any host can do that. */
final class ControllerService extends ControllerGrpc.ControllerImplBase {
  private static final long USUAL_BYTES = 1L << 30;
  private static final List<RPC.Type> CAPABILITIES =
      List.of(
          RPC.Type.CREATE_DELETE_VOLUME, RPC.Type.EXPAND_VOLUME, RPC.Type.SINGLE_NODE_MULTI_WRITER);

  private final CsiCallRunner callRunner = new CsiCallRunner();
  private final Claims claims;

  ControllerService(Claims claims) {
    this.claims = claims;
  }

  @Override
  public void controllerGetCapabilities(
      ControllerGetCapabilitiesRequest request,
      StreamObserver<ControllerGetCapabilitiesResponse> caller) {
    CsiCallRunner.answer(
        caller,
        () -> {
          var reply = ControllerGetCapabilitiesResponse.newBuilder();
          CAPABILITIES.forEach(
              type -> reply.addCapabilitiesBuilder().getRpcBuilder().setType(type));
          return reply.build();
        });
  }

  @Override
  public void createVolume(
      CreateVolumeRequest request, StreamObserver<CreateVolumeResponse> caller) {
    callRunner.answerAlone(request.getName(), caller, () -> create(request));
  }

  private CreateVolumeResponse create(CreateVolumeRequest request) throws IOException {
    String name = request.getName();
    required(request.getVolumeCapabilitiesList())
        .forEach(capability -> Access.of(capability, false));
    if (request.hasVolumeContentSource() || request.getModifiableParametersCount() > 0) {
      throw new IllegalArgumentException(
          "a claim cannot have a dataSource or a volumeAttributesClassName");
    }
    CapacityRange range = request.getCapacityRange();
    long bytes =
        claims
            .provisioned()
            .create(
                name,
                Quantities.within(range, USUAL_BYTES),
                Parameters.ofClass(request.getParametersMap()),
                "");
    if (range.getLimitBytes() != 0 && bytes > range.getLimitBytes()) {
      throw CsiCallRunner.refusal(Status.ALREADY_EXISTS, name + " exists with a larger size");
    }
    return CreateVolumeResponse.newBuilder()
        .setVolume(
            Volume.newBuilder()
                .setVolumeId(name)
                .setCapacityBytes(bytes)
                .putAllVolumeContext(Access.contextFor(request.getVolumeCapabilitiesList())))
        .build();
  }

  @Override
  public void deleteVolume(
      DeleteVolumeRequest request, StreamObserver<DeleteVolumeResponse> caller) {
    callRunner.answerAlone(
        request.getVolumeId(),
        caller,
        () -> {
          claims.provisioned().delete(CsiCallRunner.required(request.getVolumeId(), "volume_id"));
          return DeleteVolumeResponse.getDefaultInstance();
        });
  }

  @Override
  public void controllerExpandVolume(
      ControllerExpandVolumeRequest request,
      StreamObserver<ControllerExpandVolumeResponse> caller) {
    callRunner.answerAlone(
        request.getVolumeId(),
        caller,
        () -> {
          String id = CsiCallRunner.required(request.getVolumeId(), "volume_id");
          long bytes =
              claims.provisioned().expand(id, Quantities.within(request.getCapacityRange(), 0));
          return ControllerExpandVolumeResponse.newBuilder().setCapacityBytes(bytes).build();
        });
  }

  @Override
  public void validateVolumeCapabilities(
      ValidateVolumeCapabilitiesRequest request,
      StreamObserver<ValidateVolumeCapabilitiesResponse> caller) {
    CsiCallRunner.answer(caller, () -> validate(request));
  }

  private ValidateVolumeCapabilitiesResponse validate(ValidateVolumeCapabilitiesRequest request)
      throws IOException {
    List<VolumeCapability> wanted = required(request.getVolumeCapabilitiesList());
    claims.open(request.getVolumeId()).close();
    var reply = ValidateVolumeCapabilitiesResponse.newBuilder();
    try {
      wanted.forEach(capability -> Access.of(capability, false));
      reply.getConfirmedBuilder().addAllVolumeCapabilities(wanted);
    } catch (IllegalArgumentException e) {
      reply.setMessage(e.getMessage());
    }
    return reply.build();
  }

  private static List<VolumeCapability> required(List<VolumeCapability> capabilities) {
    if (capabilities.isEmpty()) {
      throw new IllegalArgumentException("volume_capabilities is missing");
    }
    return capabilities;
  }
}
