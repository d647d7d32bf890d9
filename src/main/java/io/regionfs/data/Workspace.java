package io.regionfs.data;

import io.regionfs.verbs.Batch;
import java.nio.ByteBuffer;

/**
 * What one transfer needs in addition to its data.
 *
 * @param address of {@link #BYTES} of registered memory
 * @param key the local key of that memory
 * @param owner keeps that memory from being freed
 */
record Workspace(Batch batch, long address, int key, ByteBuffer owner) {
  static final int BYTES = 128;
}
