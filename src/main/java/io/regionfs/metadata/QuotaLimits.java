package io.regionfs.metadata;

import io.regionfs.base.model.InodeId;
import io.regionfs.proto.SetQuota;
import org.jspecify.annotations.Nullable;

/**
 * New limits of a directory or a user.
 *
 * @param directory null: the limits are those of the user
 * @param user 0 if there is a directory
 * @param maxFiles how many files, directories and other inodes there may be; 0: any number; null:
 *     as before
 * @param maxBytes how much memory files may use; 0: any amount; null: as before
 */
public record QuotaLimits(
    @Nullable InodeId directory, int user, @Nullable Long maxFiles, @Nullable Long maxBytes) {
  public SetQuota message() {
    SetQuota.Builder message = SetQuota.newBuilder().setUser(user);
    if (directory != null) {
      message.setDirectory(directory.value());
    }
    if (maxFiles != null) {
      message.setMaxInodes(maxFiles);
    }
    if (maxBytes != null) {
      message.setMaxBytes(maxBytes);
    }
    return message.build();
  }
}
