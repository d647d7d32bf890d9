package io.regionfs.fs.fuse;

import io.regionfs.base.posix.LibC;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/**
 * A process that has a file open and uses it as it is told, in the ways that are neither read(2),
 * write(2) nor a mapping.
 */
public final class FileUser implements AutoCloseable {
  private static final String PROGRAM =
      """
      import ctypes, fcntl, mmap, os, struct, sys
      libc = ctypes.CDLL(None, use_errno=True)
      call = libc.syscall
      call.restype = ctypes.c_long
      f = os.open(sys.argv[1], int(sys.argv[2]))
      data = ctypes.create_string_buffer(b'x' * 8)
      out, taken, ring = os.memfd_create('out'), 0, None

      def by_aio(offset, address):
          context, event = ctypes.c_ulong(), ctypes.create_string_buffer(32)
          call(206, 1, ctypes.byref(context))
          block = ctypes.create_string_buffer(
              struct.pack('<QIIHhIQQqQII', 0, 0, 0, 1, 0, f, address, 8, offset, 0, 0, 0))
          blocks = ctypes.c_void_p(ctypes.addressof(block))
          call(209, context, ctypes.c_long(1), ctypes.byref(blocks))
          call(208, context, ctypes.c_long(1), ctypes.c_long(1), event, None)
          call(207, context)
          return struct.unpack_from('<q', event, 16)[0]

      def by_uring(operation, offset, address, length):
          global ring
          if ring is None:
              parameters = ctypes.create_string_buffer(120)
              fd = call(425, 1, parameters)
              if fd < 0: return 'none'
              ring = (fd, mmap.mmap(fd, 4096), mmap.mmap(fd, 4096, offset=0x10000000),
                      struct.unpack_from('<10I', parameters, 40), struct.unpack_from('<10I', parameters, 80))
          fd, rings, entries, sq, cq = ring
          entries[:64] = struct.pack('<BBHiQQI', operation, 0, 0, f, offset, address, length).ljust(64, b'\\0')
          tail, = struct.unpack_from('<I', rings, sq[1])
          struct.pack_into('<I', rings, sq[6], 0)
          struct.pack_into('<I', rings, sq[1], tail + 1)
          call(426, fd, 1, 1, 1, None, 0)
          head, = struct.unpack_from('<I', rings, cq[0])
          mask, = struct.unpack_from('<I', rings, cq[2])
          struct.pack_into('<I', rings, cq[0], head + 1)
          return struct.unpack_from('<i', rings, cq[5] + 16 * (head & mask) + 8)[0]

      def do(what, *n):
          global taken
          if what == 'aio': return by_aio(n[0], ctypes.addressof(data))
          if what == 'aio-fault': return by_aio(n[0], 4096)
          if what == 'uring': return by_uring(23, n[0], ctypes.addressof(data), 8)
          if what == 'uring-fault': return by_uring(23, n[0], 4096, 8)
          if what == 'uring-truncate': return by_uring(55, n[0], 0, 0)
          if what == 'truncate': return os.ftruncate(f, n[0])
          if what == 'flags': return fcntl.fcntl(f, fcntl.F_SETFL, n[0])
          if what == 'sendfile':
              count = os.sendfile(out, f, n[0], n[1])
              taken += count
              return os.pread(out, count, taken - count).decode()
          if what == 'seek-data': return os.lseek(f, n[0], os.SEEK_DATA)
          if what == 'seek-hole': return os.lseek(f, n[0], os.SEEK_HOLE)

      print('open', flush=True)
      for line in sys.stdin:
          what, *n = line.split()
          try: print(do(what, *map(int, n)), flush=True)
          except OSError as e: print(-e.errno, flush=True)
      """;

  private final Process process;
  private final BufferedWriter in;
  private final BufferedReader out;

  FileUser(Path file) throws IOException {
    this(file, LibC.O_RDWR);
  }

  public FileUser(Path file, int flags) throws IOException {
    process =
        new ProcessBuilder("python3", "-c", PROGRAM, file.toString(), String.valueOf(flags))
            .redirectErrorStream(true)
            .start();
    in =
        new BufferedWriter(
            new OutputStreamWriter(process.getOutputStream(), StandardCharsets.UTF_8));
    out =
        new BufferedReader(new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
    String line = out.readLine();
    if (!"open".equals(line)) {
      throw new AssertionError("instead of open: " + line);
    }
  }

  /** What the program says of a command: a result, or minus an errno. */
  public String ask(String command) {
    try {
      in.write(command + "\n");
      in.flush();
      String answer = out.readLine();
      if (answer == null) {
        throw new AssertionError(command + " ended the process");
      }
      return answer;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
