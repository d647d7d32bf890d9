package io.regionfs.net.rpc;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.proto.Reply;

/** The reply to a request that is not carried out. */
public final class ErrorReplies {
  private ErrorReplies() {}

  public static Reply of(Errno errno, String detail) {
    return Reply.newBuilder().setErrno(errno.code()).setDetail(detail).build();
  }

  /** For a call that is meant for another process. */
  public static Reply misdirected(String detail) {
    return of(Errno.EAGAIN, detail).toBuilder().setMisdirected(true).build();
  }

  /** For a call whose ticket is void. */
  public static Reply fenced() {
    return misdirected("the connection to which the call belongs has ended");
  }

  public static Reply of(FsException failure) {
    return of(failure.errno(), failure.detail());
  }
}
