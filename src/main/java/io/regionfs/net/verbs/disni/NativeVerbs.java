package io.regionfs.net.verbs.disni;

import java.io.IOException;

/**
 * Functions of our libdisni that DiSNI does not declare. They describe the device, connection
 * events and asynchronous events, and post and complete work requests. Handles are those of DiSNI's
 * objects ({@code getObjId()}); a wrong handle causes an IOException. Available only with an RDMA
 * device.
 */
final class NativeVerbs {
  /** Version of these functions and layouts. The library must report the same one. */
  static final int VERSION = 5;

  /** Size of what {@link #queryDevice} returns: longs, in the order of the constants. */
  static final int ATTRIBUTE_BYTES = 24 * Long.BYTES;

  static final int MAX_MR = 0;
  static final int MAX_MR_SIZE = 1;
  static final int MAX_QP = 2;
  static final int MAX_QP_WR = 3;
  static final int MAX_CQ = 4;
  static final int MAX_CQE = 5;
  static final int MAX_PD = 6;
  static final int MAX_SGE = 7;
  static final int MAX_SGE_RD = 8;

  /**
   * max_qp_init_rd_atom: how many reads and atomics a queue pair may have outstanding as initiator.
   */
  static final int MAX_INITIATED_READS = 9;

  /** max_qp_rd_atom: how many reads and atomics a queue pair serves at a time. */
  static final int MAX_SERVED_READS = 10;

  /** ibv_atomic_cap: 0 no atomics, 1 atomic within the device, 2 atomic with the processor too. */
  static final int ATOMIC_CAP = 11;

  /** ibv_odp_general_caps bits; 0 without on-demand paging. */
  static final int ODP_CAPS = 12;

  /** ibv_odp_transport_cap_bits of reliable connections. */
  static final int ODP_RC_CAPS = 13;

  static final int PORT_STATE = 14;

  /** In bytes, not as an enum ibv_mtu. */
  static final int ACTIVE_MTU = 15;

  static final int MAX_MESSAGE = 16;

  /** ibv_port_attr.link_layer: 1 InfiniBand, 2 Ethernet. */
  static final int LINK_LAYER = 17;

  /** ibv_device.transport_type: 0 InfiniBand (and RoCE), 1 iWARP. */
  static final int TRANSPORT_TYPE = 18;

  static final int PORTS = 19;

  /**
   * How many inline bytes a queue pair of this device takes at least. libdisni finds it out by
   * making a queue pair. 0: none.
   */
  static final int MAX_INLINE = 20;

  /**
   * Size of what {@link #registerMemory} returns: the local key, the remote key and the handle, as
   * ints.
   */
  static final int KEYS_BYTES = 3 * Integer.BYTES;

  /**
   * Size of an event: two longs. The first is the ibv_event_type. The second is the number of the
   * queue pair or port concerned, or 0 for the device.
   */
  static final int EVENT_BYTES = 2 * Long.BYTES;

  /**
   * A request of {@link #postSend}: REQUEST_BYTES, followed by PIECE_BYTES for each of its pieces,
   * followed by the next request. In the processor's byte order.
   */
  static final int REQUEST_BYTES = 56;

  /** long: comes back with the completion. */
  static final int REQUEST_ID = 0;

  /** int: ibv_wr_opcode. */
  static final int REQUEST_OPCODE = 8;

  /** int: ibv_send_flags. */
  static final int REQUEST_FLAGS = 12;

  /** long: where in the peer's memory; of READ, WRITE and atomics. */
  static final int REQUEST_REMOTE_ADDRESS = 16;

  /** int: the key of that memory. */
  static final int REQUEST_REMOTE_KEY = 24;

  /** int: of requests with an immediate; goes to the peer byte for byte. */
  static final int REQUEST_IMMEDIATE = 28;

  /** long: what a compare-and-swap expects, or what a fetch-and-add adds. */
  static final int REQUEST_COMPARE_OR_ADD = 32;

  /** long: what a compare-and-swap stores. */
  static final int REQUEST_SWAP = 40;

  /** int: how many pieces follow; the int after it is 0. */
  static final int REQUEST_PIECES = 48;

  /** A piece of local memory, as struct ibv_sge. */
  static final int PIECE_BYTES = 16;

  /** long. */
  static final int PIECE_ADDRESS = 0;

  /** int. */
  static final int PIECE_LENGTH = 8;

  /** int: the local key; ignored if the request is inline. */
  static final int PIECE_KEY = 12;

  /** A completion of {@link #poll}, as struct ibv_wc. */
  static final int COMPLETION_BYTES = 48;

  /** long: the id of the request. */
  static final int COMPLETION_ID = 0;

  /**
   * int: ibv_wc_status. After a failure, only the status, the id, the vendor's error and the queue
   * pair are valid.
   */
  static final int COMPLETION_STATUS = 8;

  /** int: ibv_wc_opcode. */
  static final int COMPLETION_OPCODE = 12;

  /** int: the vendor's error code. */
  static final int COMPLETION_VENDOR_ERROR = 16;

  /** int: number of bytes of a receive or READ. */
  static final int COMPLETION_LENGTH = 20;

  /** int: byte for byte as the peer sent it. */
  static final int COMPLETION_IMMEDIATE = 24;

  /** int: the number of the queue pair. */
  static final int COMPLETION_QUEUE_PAIR = 28;

  private NativeVerbs() {}

  static native int version();

  /** The device's name, such as mlx5_0. */
  static native String deviceName(long context) throws IOException;

  /** The port that an identifier with an address is bound to, from 1. */
  static native int port(long cmId) throws IOException;

  /** Fills ATTRIBUTE_BYTES at this address. */
  static native void queryDevice(long context, int port, long out) throws IOException;

  /**
   * Whether memory can be registered under a device address that differs from its address in this
   * process. This needs rdma-core 26 or later, and a driver that does not ignore the address.
   */
  static native boolean takesAddresses(long context) throws IOException;

  /**
   * Registers memory under a device address, which may differ from its address in this process:
   * ibv_reg_mr_iova(3).
   *
   * @param access ibv_access_flags
   * @param deviceAddress has the same offset in its page as {@code address}
   * @param keys address of {@link #KEYS_BYTES} bytes, which receive the keys
   * @return the handle of the memory region
   */
  static native long registerMemory(
      long domain, long address, int length, int access, long deviceAddress, long keys)
      throws IOException;

  /**
   * Posts requests, including atomics with their operands. The requests and their pieces are not
   * read after the call, so a chain can be written once and posted often. Inline bytes are copied.
   *
   * @param address of the first request
   * @throws IOException if a request was not posted. The message gives the number of the first such
   *     request, from 0; the requests before it were posted
   */
  static native void postSend(long queuePair, long address, int count) throws IOException;

  /**
   * Takes completions off the queue. Failed ones name their queue pair too.
   *
   * @param address of memory for {@code most} completions
   * @return the number of completions
   * @throws IOException if the queue cannot be used any more
   */
  static native int poll(long completionQueue, long address, int most) throws IOException;

  /**
   * Waits for completions. It requests an event and polls. If the queue is empty, it waits for the
   * event, up to the timeout, and polls again. The queue must have a completion channel of its own.
   *
   * @param address of memory for {@code most} completions
   * @return the number of completions; 0 after the timeout
   * @throws IOException if the queue cannot be used any more, is being closed, or the device is
   *     gone
   */
  static native int await(long completionQueue, int timeoutMillis, long address, int most)
      throws IOException;

  /**
   * The status of the event that getCmEvent returned last on this channel: 0, an errno, or for a
   * rejection the transport's reason.
   */
  static native int eventStatus(long eventChannel) throws IOException;

  /** The private data of that event; empty if none. */
  static native byte[] eventData(long eventChannel) throws IOException;

  /**
   * The private data that the next connect or accept of this identifier sends; at most 56 bytes.
   */
  static native void setPrivateData(long cmId, byte[] data) throws IOException;

  /** Rejects a connection request with at most 56 bytes of private data: rdma_reject(3). */
  static native void reject(long cmId, byte[] data) throws IOException;

  /**
   * Waits for an asynchronous event of the device, such as a fatal error, a failed queue pair or a
   * port that is down. Returns false after the timeout. Otherwise stores {@link #EVENT_BYTES} bytes
   * at {@code out} and acknowledges the event.
   */
  static native boolean asyncEvent(long context, int timeoutMillis, long out) throws IOException;

  /** Moves a queue pair to the error state: what is posted completes as flushed. */
  static native void fail(long queuePair) throws IOException;

  /** How many bytes of a send or write this queue pair takes inline. */
  static native int inlineBytes(long queuePair) throws IOException;

  /** For all later listeners and connections of this process. Negative: the kernel's default. */
  static native void setTrafficClass(int trafficClass);

  /** Has the device fetch pages of an on-demand region in the background: ibv_advise_mr(3). */
  static native void prefetch(long region, long deviceAddress, int length, boolean write)
      throws IOException;
}
