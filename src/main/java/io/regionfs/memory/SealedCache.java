package io.regionfs.memory;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.Attributes;

/** Reads sealed files through cached copies in this host's memory. */
public interface SealedCache {
  /** As {@link Regions#openSealed}. */
  @MustBeClosed
  Region open(Attributes file);

  /** As {@link Regions#countSealedOpen}. */
  void countOpen(Attributes file);

  /**
   * For bytes that will be stored: fails with ESTALE instead of {@link
   * OriginReader#readTolerantly}.
   */
  @MustBeClosed
  Region openExactly(Attributes file);
}
