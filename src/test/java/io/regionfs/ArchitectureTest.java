package io.regionfs;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noFields;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.regionfs.model.Errno;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The layer map of docs/contributing/architecture.md as tests: change both together. */
@Tag("slow")
class ArchitectureTest {
  private static final String BASE = "io.regionfs.";

  private static final Set<String> BELOW_PROCESSES =
      Set.of(
          "monitor",
          "admin",
          "client",
          "fuse",
          "fs",
          "data",
          "dataserver",
          "cache",
          "replication",
          "store",
          "origin",
          "placement",
          "delegation",
          "metaserver",
          "meta",
          "rpc",
          "verbs",
          "auth",
          "archive",
          "bucket",
          "restart",
          "posix",
          "proto",
          "model");

  private static final Set<String> BELOW_STORE =
      Set.of("data", "meta", "verbs", "rpc", "proto", "posix", "model");

  /** Every package may import it. */
  private static final String THREADS = "threads";

  /** The root package: the public classes. */
  private static final String LIBRARY = "io.regionfs";

  /** Each package with its leaves, and the packages it may import. */
  private static final Map<String, Set<String>> MAY_IMPORT =
      Map.ofEntries(
          Map.entry("model", Set.of()),
          Map.entry(THREADS, Set.of()),
          Map.entry("proto", Set.of()),
          Map.entry("bucket", Set.of("posix")),
          Map.entry("posix", Set.of("model")),
          Map.entry("auth", Set.of("posix")),
          Map.entry("archive", Set.of("posix", "model")),
          Map.entry("rpc", Set.of("verbs", "auth", "proto", "posix", "model")),
          Map.entry("verbs", Set.of("auth", "posix", "model")),
          Map.entry("meta", Set.of("rpc", "proto", "model")),
          Map.entry("metaserver", Set.of("auth", "meta", "rpc", "proto", "posix", "model")),
          Map.entry("delegation", Set.of("metaserver", "meta", "proto", "model")),
          Map.entry(
              "origin",
              Set.of(
                  "archive", "bucket", "auth", "data", "meta", "rpc", "proto", "posix", "model")),
          Map.entry("placement", Set.of("meta", "model")),
          Map.entry("data", Set.of("placement", "verbs", "meta", "rpc", "proto", "posix", "model")),
          Map.entry("restart", Set.of("posix", "model")),
          Map.entry("store", with(BELOW_STORE, "restart")),
          Map.entry("replication", with(BELOW_STORE, "store", "placement")),
          Map.entry("cache", with(BELOW_STORE, "store", "replication")),
          Map.entry("dataserver", with(BELOW_STORE, "store", "replication", "cache")),
          Map.entry("fs", Set.of("restart", "placement", "meta", "data", "posix", "model")),
          Map.entry("fuse", Set.of("restart", "fs", "data", "posix", "model")),
          Map.entry(
              "client",
              Set.of(
                  "fs", "origin", "data", "meta", "verbs", "auth", "rpc", "proto", "posix",
                  "model")),
          Map.entry("nio", Set.of("client", "fs", "data", "verbs", "posix", "model")),
          Map.entry("structures", Set.of("posix", "model")),
          Map.entry(LIBRARY, Set.of("structures", "data", "verbs", "posix", "model")),
          Map.entry(
              "admin",
              Set.of("bucket", "placement", "client", "meta", "rpc", "proto", "posix", "model")),
          Map.entry(
              "monitor",
              Set.of(
                  "admin",
                  "client",
                  "fuse",
                  "cache",
                  "replication",
                  "restart",
                  "store",
                  "data",
                  "meta",
                  "verbs",
                  "rpc",
                  "proto",
                  "posix",
                  "model")),
          Map.entry("daemon", BELOW_PROCESSES),
          Map.entry("csi", Set.of("bucket", "admin", "posix", "model")),
          Map.entry("kubernetes", Set.of("csi", "daemon", "admin", "posix", "model")),
          Map.entry("persist", Set.of("archive", "bucket", "posix", "model")),
          Map.entry("doctor", Set.of("admin", "client", "daemon", "model", "posix", "verbs")),
          Map.entry("temporary", with(BELOW_PROCESSES, "daemon", "doctor")),
          Map.entry(
              "cli",
              with(
                  BELOW_PROCESSES,
                  "daemon",
                  "csi",
                  "kubernetes",
                  "persist",
                  "doctor",
                  "temporary")));

  /** The parts of large layers, each with the packages of its own layer that it may import. */
  private static final Map<String, Set<String>> MAY_IMPORT_WITHIN =
      Map.ofEntries(
          Map.entry("posix", Set.of()),
          Map.entry("posix.memory", Set.of("posix")),
          Map.entry("posix.mounts", Set.of("posix")),
          Map.entry("posix.processes", Set.of("posix")),
          Map.entry("archive", Set.of()),
          Map.entry("meta", Set.of()),
          Map.entry("metaserver.state.records", Set.of()),
          Map.entry("metaserver.state.commands", Set.of("metaserver.state.records")),
          Map.entry("data", Set.of()),
          Map.entry("data.homes", Set.of("data")),
          Map.entry("data.parts", Set.of("data")),
          Map.entry("store.files", Set.of()),
          Map.entry("store.slots", Set.of()),
          Map.entry("store.keys", Set.of("store.files", "store.slots")),
          Map.entry("fs.options", Set.of()),
          Map.entry("fs.inodes", Set.of("fs.options", "fs.pages")),
          Map.entry("fs.xattrs", Set.of("fs.options", "fs.inodes")),
          Map.entry("fuse.races", Set.of("fuse.cache", "fuse.cache.own", "fuse.protocol")));

  /**
   * Packages whose classes are public mainly for their own layer, and the other layers that may
   * import them.
   */
  private static final Map<String, Set<String>> IMPORTED_ONLY_BY =
      Map.ofEntries(
          Map.entry("archive.snapshot", Set.of("persist", "temporary")),
          Map.entry(
              "meta.client",
              Set.of("cache", "origin", "client", "monitor", "daemon", "temporary", "cli")),
          Map.entry("data.homes", Set.of("store", "client", "monitor", "daemon")),
          Map.entry("data.parts", Set.of("client", "daemon")),
          Map.entry(
              "data.remote",
              Set.of("replication", "cache", "dataserver", "client", "nio", "daemon", LIBRARY)),
          Map.entry("store.files", Set.of("replication", "cache", "daemon")),
          Map.entry("store.keys", Set.of("replication", "dataserver", "daemon")),
          Map.entry("fs.inodes", Set.of()),
          Map.entry("fs.xattrs", Set.of()),
          Map.entry("fuse.races", Set.of()),
          Map.entry("fuse.handlers", Set.of("daemon")));

  /**
   * All that others may use of the state machine's records and commands. None of it changes the
   * state.
   */
  private static final Pattern READS_OF_THE_STATE =
      Pattern.compile(
          String.join(
              "|",
              "AllowanceCommands.known",
              "Changes.(<init>|count|inode|told|toldToAll)|Told.(inode|nodes)",
              "Delegations.(busy|holder|isDelegated|isEmpty|isJournalOf|nodes|reservingEverything)",
              "FixedReplies.(DONE|NOTHING_REMOVED|refusal)",
              "Footprint.of",
              "Inodes.(count|countAtHome|dead|deadAfter|delegations|holderOf)",
              "Inodes.(lockMarks|quotas)",
              "LockMarks.(all|number|of)",
              "LockOwner.(conflict|of)",
              "Member.(endOfLapsedWrites|id|identity|isLiving)",
              "Nodes.(all|find|hasLapsedWrites|isLiving|isNewProcess|nameOf|replacedBy)",
              "Nodes.(stillMember|version|withKey)",
              "QuotaScope.(<init>|allowance|nearest|of|user)",
              "Quotas.(limitBytes|users|version)"));

  private static Set<String> with(Set<String> packages, String... more) {
    return Stream.concat(packages.stream(), Stream.of(more))
        .collect(Collectors.toUnmodifiableSet());
  }

  private static final JavaClasses CLASSES =
      new ClassFileImporter()
          .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
          .importPackages("io.regionfs");

  @Test
  void packagesImportOnlyWhatTheMapAllows() throws IOException {
    assertThat(PackageUse.all(CLASSES))
        .isNotEmpty()
        .filteredOn(use -> !mayImport(layerOf(use.from()), layerOf(use.to())))
        .isEmpty();
  }

  @Test
  void thePartsOfALayerKeepTheirBorders() throws IOException {
    assertThat(PackageUse.all(CLASSES)).filteredOn(use -> !keepsBorders(use)).isEmpty();
  }

  private static boolean keepsBorders(PackageUse use) {
    String from = use.from().replace(BASE, "");
    String to = use.to().replace(BASE, "");
    String layer = layerOf(use.from());
    return layer.equals(layerOf(use.to()))
        ? MAY_IMPORT_WITHIN.getOrDefault(from, Set.of(to)).contains(to)
        : IMPORTED_ONLY_BY.getOrDefault(to, Set.of(layer)).contains(layer);
  }

  @Test
  void onlyTheStateMachineChangesTheState() {
    String state = BASE + "metaserver.state";
    assertThat(
            CLASSES.stream()
                .filter(user -> !user.getPackageName().startsWith(state))
                .flatMap(user -> user.getAccessesFromSelf().stream())
                .filter(use -> use.getTargetOwner().getPackageName().startsWith(state + "."))
                .map(use -> use.getTargetOwner().getSimpleName() + "." + use.getName())
                .distinct())
        .isNotEmpty()
        .allMatch(READS_OF_THE_STATE.asMatchPredicate());
  }

  /** The simulator asserts that the namespace never opens this door for today's commands. */
  @Test
  void whatReplaysOldEntriesHasOneDoor() {
    String state = BASE + "metaserver.state";
    String legacy = state + ".legacy";
    List<JavaClass> outside =
        CLASSES.stream().filter(one -> !one.getPackageName().equals(legacy)).toList();
    assertThat(outside).noneMatch(one -> one.getSimpleName().startsWith("Legacy"));
    assertThat(
            outside.stream()
                .flatMap(user -> user.getDirectDependenciesFromSelf().stream())
                .filter(use -> use.getTargetClass().getPackageName().equals(legacy))
                .map(use ->
                    use.getOriginClass().getSimpleName()
                        + " -> "
                        + use.getTargetClass().getSimpleName())
                .distinct())
        .containsExactlyInAnyOrder("Namespace -> LegacyCommands", "InodeRecords -> LegacyCommands");
  }

  /** The two devices have one subject each. */
  @Test
  void noPackageHasMoreThan45Files() throws IOException {
    Map<String, Long> files =
        PackageUse.sources().stream()
            .collect(Collectors.groupingBy(PackageUse::packageOf, Collectors.counting()));
    assertThat(files.keySet())
        .filteredOn(name -> files.getOrDefault(name, 0L) > 45)
        .isSubsetOf(BASE + "verbs.disni", BASE + "verbs.soft");
  }

  private static boolean mayImport(String layer, String other) {
    return other.equals(layer)
        || other.equals(THREADS)
        || MAY_IMPORT.getOrDefault(layer, Set.of()).contains(other);
  }

  private static String layerOf(String packageName) {
    if (packageName.length() < BASE.length()) {
      return LIBRARY;
    }
    String below = packageName.substring(BASE.length());
    int dot = below.indexOf('.');
    return dot < 0 ? below : below.substring(0, dot);
  }

  @Test
  void everyPackageIsOnTheMap() {
    assertThat(CLASSES.stream().map(one -> one.getPackageName().replace(BASE, "")).distinct())
        .containsAll(MAY_IMPORT_WITHIN.keySet())
        .containsAll(IMPORTED_ONLY_BY.keySet());
    assertThat(CLASSES.stream().map(one -> layerOf(one.getPackageName())).distinct())
        .containsExactlyInAnyOrderElementsOf(MAY_IMPORT.keySet());
  }

  @Test
  void packagesHaveNoCycles() {
    slices().matching("io.regionfs.(**)").should().beFreeOfCycles().check(CLASSES);
  }

  @Test
  void theCacheHasNoCycleOfMoreThanThreeClasses() {
    Map<String, Set<String>> uses = new TreeMap<>();
    for (JavaClass user : CLASSES.that(JavaClass.Predicates.resideInAPackage(BASE + "cache.."))) {
      Set<String> used = uses.computeIfAbsent(fileOf(user), key -> new TreeSet<>());
      user.getDirectDependenciesFromSelf().forEach(one -> used.add(fileOf(one.getTargetClass())));
    }
    assertThat(uses).containsKey(BASE + "cache.Upstream");
    for (String start : uses.keySet()) {
      assertThat(reachedFrom(start, uses))
          .filteredOn(other -> reachedFrom(other, uses).contains(start))
          .as("the classes in one cycle with %s", start)
          .hasSizeLessThanOrEqualTo(3);
    }
  }

  /** A nested class counts as the class around it. */
  private static String fileOf(JavaClass nested) {
    return nested.getName().replaceFirst("\\$.*", "");
  }

  private static Set<String> reachedFrom(String start, Map<String, Set<String>> uses) {
    Set<String> reached = new TreeSet<>(Set.of(start));
    for (Deque<String> next = new ArrayDeque<>(reached); !next.isEmpty(); ) {
      uses.getOrDefault(next.remove(), Set.of()).stream().filter(reached::add).forEach(next::add);
    }
    return reached;
  }

  @Test
  void foreignLibrariesHaveOneHome() {
    onlyIn(
        "the C library's binding",
        new String[] {"jnr.."},
        "io.regionfs.posix..",
        "io.regionfs.fuse..");
    onlyIn("jnr-fuse", new String[] {"ru.serce.."}, "io.regionfs.fuse..");
    onlyIn(
        "DiSNI",
        new String[] {"com.ibm.disni.."},
        "io.regionfs.auth.cm..",
        "io.regionfs.verbs.disni..",
        "io.regionfs.verbs.soft..",
        "io.regionfs.rpc.darpc..");
    onlyIn("DaRPC", new String[] {"com.ibm.darpc.."}, "io.regionfs.rpc.darpc..");
    onlyIn(
        "the Raft engine",
        new String[] {"com.alipay..", "org.rocksdb..", "com.lmax.."},
        "io.regionfs.metaserver.raft..");
    onlyIn(
        "netty",
        new String[] {"io.netty.."},
        "io.regionfs.csi",
        "io.regionfs.bucket",
        "io.regionfs.auth.tls..",
        "io.regionfs.metaserver.raft..");
    onlyIn(
        "Micrometer",
        new String[] {"io.micrometer.."},
        "io.regionfs.metaserver",
        "io.regionfs.metaserver.term",
        "io.regionfs.monitor",
        "io.regionfs.daemon..");
    onlyIn(
        "gRPC", new String[] {"io.grpc..", "csi.v1..", "pluginregistration.."}, "io.regionfs.csi");
    onlyIn("the AWS SDK", new String[] {"software.amazon.."}, "io.regionfs.bucket");
    onlyIn("Gson", new String[] {"com.google.gson.."}, "io.regionfs.admin", "io.regionfs.persist");
    onlyIn("JLine", new String[] {"org.jline.."}, "io.regionfs.cli..", "io.regionfs.temporary..");
    onlyIn("picocli", new String[] {"picocli.."}, "io.regionfs.cli..");
    onlyIn(
        "raw memory", new String[] {"sun.misc.."}, "io.regionfs.posix..", "com.ibm.disni.util..");
  }

  /**
   * On two processors the common pool has one thread, so a task that waits would stop all others.
   */
  @Test
  void futuresNameTheirExecutor() {
    noClasses()
        .should()
        .callMethodWhere(
            DescribedPredicate.describe(
                "a future takes the common pool",
                call ->
                    call.getTargetOwner().isAssignableTo(CompletionStage.class)
                        && call.getName().matches(".*Async|delayedExecutor")
                        && call.getTarget().getRawParameterTypes().stream()
                            .noneMatch(type -> type.isEquivalentTo(Executor.class))))
        .check(CLASSES);
  }

  @Test
  void errorsAndSystemCallsAreNumberedOnce() {
    noFields()
        .that()
        .haveRawType(int.class)
        .or()
        .haveRawType(long.class)
        .should()
        .haveNameMatching(
            Stream.of(Errno.values())
                .map(Errno::name)
                .collect(Collectors.joining("|", "", "|SYS_(?!ADMIN|PTRACE).*")))
        .because("Errno and Syscalls have these numbers")
        .check(CLASSES);
  }

  private static void onlyIn(String what, String[] library, String... homes) {
    noClasses()
        .that()
        .resideOutsideOfPackages(homes)
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage(library)
        .as(what + " is used only in " + String.join(", ", homes))
        .check(CLASSES);
  }

  /** The Raft engine has threads of its own, as transports and devices have. */
  @Test
  void metadataGetsTimeRandomnessAndThreadsFromItsEnvironment() {
    Pattern direct =
        Pattern.compile(
            String.join(
                "|",
                "java.lang.System.(nanoTime|currentTimeMillis).*",
                "java.time.(\\w+.now|Clock|InstantSource.system).*",
                "java.lang.(Thread.(<init>|sleep|join)|Math.random|Object.wait).*",
                "java.util.(Random|Timer|concurrent.(Executors|ThreadLocalRandom|\\w*PoolExecutor)).*",
                "java.util.concurrent.(TimeUnit.(sleep|timed)|locks.(LockSupport|ReentrantLock)).*",
                "java.(security.SecureRandom|util.concurrent.(Semaphore|CountDownLatch)).*",
                "java.util.concurrent.CompletableFuture.(get|join|\\w*Timeout)\\(.*",
                "io.regionfs.threads.(DaemonThreads|SystemEnvironment).*"));
    assertThat(
            CLASSES.stream()
                .filter(c ->
                    c.getPackageName()
                        .matches(
                            "io.regionfs.(replication|metaserver(?!.raft).*|cache.*|origin|meta(.client)?|fs.*|delegation|data.*|placement|store.*)"))
                .flatMap(c -> c.getAccessesFromSelf().stream())
                .filter(access -> direct.matcher(access.getTarget().getFullName()).matches()))
        .isEmpty();
  }

  @Test
  void theLeaderKnowsChangesOfNamesOnlyByTheirDescriptions() {
    noClasses()
        .that()
        .resideInAPackage("io.regionfs.metaserver..")
        .and()
        .resideOutsideOfPackage("io.regionfs.metaserver.state..")
        .should()
        .dependOnClassesThat()
        .haveNameMatching("io.regionfs.proto.(Link|Remove|Rename)")
        .check(CLASSES);
  }

  @Test
  void nothingStaticChanges() {
    noFields()
        .that()
        .areStatic()
        .and()
        .areDeclaredInClassesThat()
        .resideOutsideOfPackage("io.regionfs.proto..")
        .should()
        .notBeFinal()
        .check(CLASSES);
  }

  @Test
  void everyPackageStatesItsInvariant() {
    assertThat(
            CLASSES.stream()
                .filter(c -> !c.getPackageName().equals("io.regionfs.proto"))
                .map(JavaClass::getPackage)
                .distinct())
        .allSatisfy(p -> assertThat(p.tryGetPackageInfo()).as(p.getName()).isPresent());
  }
}
