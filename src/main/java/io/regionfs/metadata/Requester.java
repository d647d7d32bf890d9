package io.regionfs.metadata;

import io.regionfs.base.model.Credentials;
import org.jspecify.annotations.Nullable;

/** The program on whose behalf a node sends commands. */
public interface Requester {
  /** What is known without looking: at least the user and a group. */
  Credentials known();

  /** All groups and capabilities. Null: they cannot be found out. */
  @Nullable Credentials complete();
}
