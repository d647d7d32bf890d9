package io.regionfs.memory.parts;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.CommonCluster;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Host 2 writes a file of host 1. */
@Timeout(180)
class WriteBehindIT extends CommonCluster {
  private static final String FILE =
      """
      import mmap, os, random, struct, sys, time
      name, mounts = sys.argv[1], sys.argv[2:]
      os.mkdir(f"{mounts[0]}/{name}")
      for setting in name.split(",")[1:]:
          key, value = setting.split("=")
          os.setxattr(f"{mounts[0]}/{name}", "user.regionfs." + key, value.encode())
      paths = [f"{mount}/{name}/file" for mount in mounts]
      with open(paths[0], "wb") as made:
          made.write(bytes(512))
      """;

  /**
   * Record 0 is overwritten with the number of the last one. Memory outside the file tells the
   * checkers of all hosts which writes have returned.
   */
  static final String RACE =
      FILE
          + """
          record = lambda number: struct.pack("q", number) * 64
          shared = memoryview(mmap.mmap(-1, 16)).cast("q")

          def last(path):
              with open(path, "rb", buffering=0) as file:
                  return os.pread(file.fileno(), 512, number * 512)

          def mapped(path):
              with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as pages:
                  return pages[number * 512 : number * 512 + 512]

          checks = {
              "stat": lambda: os.stat(path).st_size >= (number + 1) * 512,
              "fstat": lambda: os.fstat(fd).st_size >= (number + 1) * 512,
              "seek": lambda: os.lseek(fd, 0, os.SEEK_END) >= (number + 1) * 512,
              "read": lambda: os.pread(fd, 512, number * 512) == record(number),
              "overwritten": lambda: struct.unpack("q", os.pread(fd, 8, 0))[0] >= number,
              "open": lambda: last(path) == record(number),
              "map": lambda: mapped(path) == record(number),
          }
          checkers = []
          for seed, path in enumerate(paths):
              checkers.append(os.fork())
              if checkers[-1] == 0:
                  random.seed(seed)
                  fd = os.open(path, os.O_RDONLY)
                  while not shared[1]:
                      time.sleep(random.uniform(0, 0.25))
                      number, how = shared[0], random.choice(list(checks))
                      if number and not checks[how]():
                          sys.exit(f"{how} of {path} lacks record {number}")
                  os._exit(0)
          fd, end, number = os.open(paths[1], os.O_WRONLY), time.monotonic() + 2.5, 0
          while time.monotonic() < end:
              number += 1
              os.pwrite(fd, record(number), number * 512), os.pwrite(fd, record(number), 0)
              shared[0] = number
              time.sleep(0.0005)
          shared[1] = 1
          assert [os.waitpid(checker, 0)[1] for checker in checkers] == [0] * len(checkers)
          os.close(fd)
          for path in paths:
              with open(path, "rb") as file:
                  assert file.read() == record(number) + b"".join(map(record, range(1, number + 1)))
          """;

  private long leases() {
    return cluster.counter(1, "homeCalls", "take_write_lease");
  }

  private void run(String program, String directory) throws Exception {
    cluster
        .shell
        .run("python3", "-c", program, directory, cluster.mnt(1), cluster.mnt(2), cluster.mnt(3))
        .succeeded();
  }

  @ParameterizedTest
  @ValueSource(strings = {"plain", "striped,stripe=3x64K", "copied,replicas=2,writebehind=1"})
  void racingCheckersOnAllHostsSeeEachWriteThatHasReturned(String directory) throws Exception {
    long before = leases();
    run(RACE, directory);
    assertThat(leases()).as("leases that were asked for").isGreaterThan(before);
  }

  @ParameterizedTest
  @CsvSource({"O_APPEND, true", "O_DIRECT, true", "O_SYNC, false", "O_DSYNC, false"})
  void synchronousDescriptorsDoNotBuffer(String flag, boolean buffers) throws Exception {
    String writes =
        """
        fd = os.open(paths[1], os.O_WRONLY | getattr(os, name))
        for _ in range(500):
            os.write(fd, b"x" * 512)
        os.close(fd)
        """;
    long before = leases();
    run(FILE + writes, flag);
    assertThat(leases() > before).isEqualTo(buffers);
  }
}
