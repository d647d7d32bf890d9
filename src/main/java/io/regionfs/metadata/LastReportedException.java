package io.regionfs.metadata;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.AbsentHolderException;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.proto.Reply;
import java.util.List;

/**
 * The refusal of a query, with the answer from the state that the absent holder has reported last.
 * That answer may be outdated, so it is only for showing names to programs, and is never cached.
 * Each method is for one kind of query.
 */
public final class LastReportedException extends AbsentHolderException {
  private final Reply reported;

  public LastReportedException(Reply refusal) {
    super(refusal.getDetail(), refusal.getAbsentHolder());
    this.reported = refusal.getLastReported();
  }

  public Attributes attributes() {
    return ProtoConversions.attributes(reported.getAttributes());
  }

  public Metadata.DirectoryPage page() {
    return ProtoConversions.page(reported.getPage());
  }

  /** The target of a link, or an extended attribute. ENODATA if there was no such attribute. */
  public byte[] value() {
    if (reported.getErrno() != 0) {
      throw new FsException(Errno.of(reported.getErrno()), reported.getDetail(), this);
    }
    return reported.getValue().toByteArray();
  }

  public List<byte[]> xattrNames() {
    return reported.getNames().getNamesList().stream().map(ByteString::toByteArray).toList();
  }
}
