package io.regionfs.kubernetes.csi;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.StreamObserver;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs each CSI call. It turns failures into status codes, and admits one call at a time for a
 * volume or target.
 */
final class CsiCallRunner {
  private static final Logger LOG = LoggerFactory.getLogger(CsiCallRunner.class);
  private final Set<String> busy = ConcurrentHashMap.newKeySet();

  interface Work<R> {
    R run() throws IOException;
  }

  static StatusRuntimeException refusal(Status status, String reason) {
    return status.withDescription(reason).asRuntimeException();
  }

  static String required(String value, String field) {
    if (value.isEmpty()) {
      throw new IllegalArgumentException(field + " is missing");
    }
    return value;
  }

  <R> void answerAlone(String subject, StreamObserver<R> caller, Work<R> work) {
    answer(
        caller,
        () -> {
          if (!busy.add(subject)) {
            throw refusal(Status.ABORTED, "an earlier call for " + subject + " is still at work");
          }
          try {
            return work.run();
          } finally {
            busy.remove(subject);
          }
        });
  }

  static <R> void answer(StreamObserver<R> caller, Work<R> work) {
    R reply;
    try {
      reply = work.run();
    } catch (IOException | RuntimeException e) {
      Status status = statusOf(e);
      if (status.getCode() == Status.Code.UNKNOWN) {
        LOG.error("A call has failed", e);
      } else {
        LOG.info("{}: {}", status.getCode(), status.getDescription());
      }
      caller.onError(status.asRuntimeException());
      return;
    }
    caller.onNext(reply);
    caller.onCompleted();
  }

  /**
   * After UNAVAILABLE, Kubernetes expects that the call may have had an effect, and repeats or
   * undoes it.
   */
  private static Status statusOf(Exception failure) {
    if (failure instanceof StatusRuntimeException refusal) {
      return refusal.getStatus();
    }
    if (failure instanceof IllegalArgumentException) {
      return Status.INVALID_ARGUMENT.withDescription(failure.getMessage());
    }
    return failure instanceof IOException || failure instanceof CommandException
        ? Status.UNAVAILABLE.withDescription(failure.getMessage())
        : Status.UNKNOWN.withDescription(failure.toString());
  }
}
