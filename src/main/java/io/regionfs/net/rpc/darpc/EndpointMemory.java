package io.regionfs.net.rpc.darpc;

import com.ibm.darpc.DaRPCEndpoint;
import com.ibm.disni.verbs.SVCPostSend;
import com.ibm.disni.verbs.StatefulVerbCall;
import io.regionfs.base.posix.RawMemory;
import java.lang.reflect.Field;
import java.nio.ByteBuffer;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Frees the memory that DaRPC allocates for an endpoint. DaRPC leaves about 1 MiB of buffers to the
 * garbage collector and never frees its prepared calls. With many short connections the process
 * would grow. So this class takes the memory from DaRPC's private fields.
 */
final class EndpointMemory {
  private EndpointMemory() {}

  /**
   * Frees the memory of an endpoint. Before this call, the queue pair must be destroyed and the
   * memory deregistered, and nobody may use the endpoint any more.
   */
  static void free(DaRPCEndpoint<?, ?> endpoint) {
    freeCalls(endpoint, "sendCall");
    freeCalls(endpoint, "recvCall");
    Field field = field("dataBuffer");
    ByteBuffer buffer = (ByteBuffer) get(field, endpoint);
    if (buffer != null) {
      set(field, endpoint, null);
      RawMemory.free(buffer);
    }
  }

  static ByteBuffer[] sendBuffers(DaRPCEndpoint<?, ?> endpoint) {
    return (ByteBuffer[]) Objects.requireNonNull(get(field("sendBufs"), endpoint));
  }

  /** The prepared send of each of the {@link #sendBuffers}. */
  static SVCPostSend[] sendCalls(DaRPCEndpoint<?, ?> endpoint) {
    return (SVCPostSend[]) Objects.requireNonNull(get(field("sendCall"), endpoint));
  }

  private static void freeCalls(DaRPCEndpoint<?, ?> endpoint, String name) {
    Object[] calls = (Object[]) get(field(name), endpoint);
    for (int i = 0; calls != null && i < calls.length; i++) {
      if (calls[i] instanceof StatefulVerbCall<?> call) {
        call.free();
        calls[i] = null;
      }
    }
  }

  private static Field field(String name) {
    try {
      Field field = DaRPCEndpoint.class.getDeclaredField(name);
      field.setAccessible(true);
      return field;
    } catch (NoSuchFieldException e) {
      throw new IllegalStateException("this DaRPC keeps its memory elsewhere", e);
    }
  }

  private static @Nullable Object get(Field field, DaRPCEndpoint<?, ?> endpoint) {
    try {
      return field.get(endpoint);
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }

  private static void set(Field field, DaRPCEndpoint<?, ?> endpoint, @Nullable Object value) {
    try {
      field.set(endpoint, value);
    } catch (IllegalAccessException e) {
      throw new IllegalStateException(e);
    }
  }
}
