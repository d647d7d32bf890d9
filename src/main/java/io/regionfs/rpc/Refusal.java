package io.regionfs.rpc;

import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.proto.Reply;

/** The reply to a request that is not carried out. */
public final class Refusal {
  private Refusal() {}

  public static Reply of(Errno errno, String detail) {
    return Reply.newBuilder().setErrno(errno.code()).setDetail(detail).build();
  }

  public static Reply of(FsException failure) {
    return of(failure.errno(), failure.detail());
  }
}
