package io.regionfs.data;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.model.Attributes;

/** Reads sealed files through cached copies in this host's memory. */
public interface SealedCache {
  /** As {@link Regions#openSealed}. */
  @MustBeClosed
  Region open(Attributes file);
}
