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
import io.regionfs.base.model.Errno;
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
          "daemon.monitor",
          "daemon.admin",
          "client",
          "fs.fuse",
          "fs",
          "memory",
          "memory.server",
          "caching",
          "memory.replication",
          "memory.store",
          "caching.origin",
          "memory.placement",
          "metadata.delegation",
          "metadata.server",
          "metadata.state",
          "metadata",
          "net.rpc",
          "net.verbs",
          "net.auth",
          "net.s3",
          "base.restart",
          "base.posix",
          "proto",
          "base.model");

  private static final Set<String> BELOW_STORE =
      Set.of("memory", "metadata", "net.verbs", "net.rpc", "proto", "base.posix", "base.model");

  /** Every package may import it. */
  private static final String THREADS = "base.threads";

  /** The root package: the public classes. */
  private static final String LIBRARY = "io.regionfs";

  /** The top-level packages. Each imports only from later rows. */
  private static final List<Set<String>> TOP_LEVEL =
      List.of(
          Set.of("cli", LIBRARY),
          Set.of("jobs", "kubernetes"),
          Set.of("daemon", "copy"),
          Set.of("client"),
          Set.of("caching"),
          Set.of("fs"),
          Set.of("memory"),
          Set.of("metadata"),
          Set.of("net"),
          Set.of("base", "proto"));

  /** Each layer, and the layers it may import. A package belongs to the nearest layer above it. */
  private static final Map<String, Set<String>> MAY_IMPORT =
      Map.ofEntries(
          Map.entry("base.model", Set.of()),
          Map.entry("base", Set.of()),
          Map.entry("net", Set.of()),
          Map.entry("copy", Set.of()),
          Map.entry(THREADS, Set.of()),
          Map.entry("proto", Set.of()),
          Map.entry("net.s3", Set.of("base.posix")),
          Map.entry("base.posix", Set.of("base.model")),
          Map.entry("net.auth", Set.of("base.posix")),
          Map.entry("copy.archive", Set.of("base.posix", "base.model")),
          Map.entry(
              "net.rpc", Set.of("net.verbs", "net.auth", "proto", "base.posix", "base.model")),
          Map.entry("net.verbs", Set.of("net.auth", "base.posix", "base.model")),
          Map.entry("metadata", Set.of("net.rpc", "proto", "base.model")),
          Map.entry(
              "metadata.state",
              Set.of("net.auth", "metadata", "net.rpc", "proto", "base.posix", "base.model")),
          Map.entry(
              "metadata.server",
              Set.of(
                  "metadata.state",
                  "net.auth",
                  "metadata",
                  "net.rpc",
                  "proto",
                  "base.posix",
                  "base.model")),
          Map.entry(
              "metadata.delegation",
              Set.of("metadata.server", "metadata.state", "metadata", "proto", "base.model")),
          Map.entry(
              "caching.origin",
              Set.of(
                  "net.s3",
                  "net.auth",
                  "memory",
                  "metadata",
                  "net.rpc",
                  "proto",
                  "base.posix",
                  "base.model")),
          Map.entry("memory.placement", Set.of("metadata", "base.model")),
          Map.entry(
              "memory",
              Set.of(
                  "base.restart",
                  "memory.placement",
                  "net.verbs",
                  "metadata",
                  "net.rpc",
                  "proto",
                  "base.posix",
                  "base.model")),
          Map.entry("base.restart", Set.of("base.posix", "base.model")),
          Map.entry("memory.store", with(BELOW_STORE, "base.restart")),
          Map.entry("memory.replication", with(BELOW_STORE, "memory.store", "memory.placement")),
          Map.entry(
              "caching", with(BELOW_STORE, "memory.store", "memory.replication", "memory.server")),
          Map.entry("memory.server", with(BELOW_STORE, "memory.store", "memory.replication")),
          Map.entry(
              "fs",
              Set.of(
                  "base.restart",
                  "memory.placement",
                  "metadata",
                  "memory",
                  "base.posix",
                  "base.model")),
          Map.entry("fs.fuse", Set.of("base.restart", "fs", "memory", "base.posix", "base.model")),
          Map.entry(
              "client",
              Set.of(
                  "fs",
                  "caching.origin",
                  "memory",
                  "metadata",
                  "net.verbs",
                  "net.auth",
                  "net.rpc",
                  "proto",
                  "base.posix",
                  "base.model")),
          Map.entry(
              "client.nio",
              Set.of("client", "fs", "memory", "net.verbs", "base.posix", "base.model")),
          Map.entry("client.structures", Set.of("base.posix", "base.model")),
          Map.entry(
              LIBRARY,
              Set.of("client.structures", "memory", "net.verbs", "base.posix", "base.model")),
          Map.entry(
              "daemon.admin",
              Set.of(
                  "base",
                  "net.s3",
                  "memory.placement",
                  "client",
                  "metadata",
                  "net.rpc",
                  "proto",
                  "base.posix",
                  "base.model")),
          Map.entry(
              "daemon.monitor",
              Set.of(
                  "daemon.admin",
                  "client",
                  "fs.fuse",
                  "caching",
                  "memory.replication",
                  "base.restart",
                  "memory.store",
                  "memory",
                  "metadata",
                  "net.verbs",
                  "net.rpc",
                  "proto",
                  "base.posix",
                  "base.model")),
          Map.entry("daemon", BELOW_PROCESSES),
          Map.entry("kubernetes.csi", Set.of("net.s3", "daemon.admin", "base.posix", "base.model")),
          Map.entry(
              "kubernetes",
              Set.of("kubernetes.csi", "daemon", "daemon.admin", "base.posix", "base.model")),
          Map.entry("copy.staging", Set.of("copy.archive", "base.posix", "base.model", "base")),
          Map.entry("copy.persist", Set.of("copy.archive", "net.s3", "base.posix", "base.model")),
          Map.entry(
              "daemon.doctor",
              Set.of("daemon.admin", "client", "daemon", "base.model", "base.posix", "net.verbs")),
          Map.entry(
              "jobs",
              with(BELOW_PROCESSES, "daemon", "copy.archive", "copy.staging", "daemon.doctor")),
          Map.entry(
              "cli",
              with(
                  BELOW_PROCESSES,
                  "daemon",
                  "copy.archive",
                  "kubernetes.csi",
                  "kubernetes",
                  "copy.persist",
                  "daemon.doctor",
                  "jobs")));

  /** The parts of large layers, each with the packages of its own layer that it may import. */
  private static final Map<String, Set<String>> MAY_IMPORT_WITHIN =
      Map.ofEntries(
          Map.entry("base.posix", Set.of()),
          Map.entry("base.posix.memory", Set.of("base.posix")),
          Map.entry("base.posix.mounts", Set.of("base.posix")),
          Map.entry("base.posix.processes", Set.of("base.posix")),
          Map.entry("copy.archive", Set.of()),
          Map.entry("metadata", Set.of()),
          Map.entry("metadata.state.records", Set.of()),
          Map.entry("metadata.state.commands", Set.of("metadata.state.records")),
          Map.entry("memory", Set.of()),
          Map.entry("memory.homes", Set.of("memory")),
          Map.entry("memory.parts", Set.of("memory")),
          Map.entry("memory.store.files", Set.of()),
          Map.entry("memory.store.slots", Set.of()),
          Map.entry("memory.store.keys", Set.of("memory.store.files", "memory.store.slots")),
          Map.entry("fs.options", Set.of()),
          Map.entry("fs.inodes", Set.of("fs.options", "fs.pages")),
          Map.entry("fs.xattrs", Set.of("fs.options", "fs.inodes")),
          Map.entry(
              "fs.fuse.races", Set.of("fs.fuse.cache", "fs.fuse.cache.own", "fs.fuse.protocol")));

  /**
   * Packages whose classes are public mainly for their own layer, and the other layers that may
   * import them.
   */
  private static final Map<String, Set<String>> IMPORTED_ONLY_BY =
      Map.ofEntries(
          Map.entry("copy.archive.snapshot", Set.of("copy.persist", "copy.staging")),
          Map.entry(
              "metadata.client",
              Set.of(
                  "caching",
                  "caching.origin",
                  "client",
                  "daemon.monitor",
                  "daemon",
                  "jobs",
                  "cli")),
          Map.entry("memory.homes", Set.of("memory.store", "client", "daemon.monitor", "daemon")),
          Map.entry("memory.parts", Set.of("client", "daemon")),
          Map.entry(
              "memory.remote",
              Set.of(
                  "memory.replication",
                  "caching",
                  "memory.server",
                  "client",
                  "client.nio",
                  "daemon",
                  LIBRARY)),
          Map.entry("memory.store.files", Set.of("memory.replication", "caching", "daemon")),
          Map.entry("memory.store.keys", Set.of("memory.replication", "memory.server", "daemon")),
          Map.entry("fs.inodes", Set.of()),
          Map.entry("fs.xattrs", Set.of()),
          Map.entry("fs.fuse.races", Set.of()),
          Map.entry("fs.fuse.handlers", Set.of("daemon")));

  /**
   * All that others may use of the state machine's records and commands. None of it changes the
   * state.
   */
  private static final Pattern READS_OF_THE_STATE =
      Pattern.compile(
          String.join(
              "|",
              "AllowanceCommands.known",
              "ChangedInodes.(<init>|count|inode|told|toldToAll)|Told.(inode|nodes)",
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

  /** So the core, from {@code fs} down, knows nothing of caching, copying, jobs or Kubernetes. */
  @Test
  void topLevelPackagesImportOnlyDownwards() throws IOException {
    assertThat(CLASSES.stream().map(one -> topLevelOf(one.getPackageName())).distinct())
        .containsExactlyInAnyOrderElementsOf(TOP_LEVEL.stream().flatMap(Set::stream).toList());
    assertThat(PackageUse.all(CLASSES))
        .filteredOn(use -> !topLevelOf(use.from()).equals(topLevelOf(use.to())))
        .isNotEmpty()
        .filteredOn(use -> rowOf(use.from()) >= rowOf(use.to()))
        .isEmpty();
  }

  private static String topLevelOf(String packageName) {
    return packageName.equals(LIBRARY)
        ? LIBRARY
        : packageName.substring(BASE.length()).replaceFirst("\\..*", "");
  }

  private static int rowOf(String packageName) {
    String top = topLevelOf(packageName);
    return (int) TOP_LEVEL.stream().takeWhile(row -> !row.contains(top)).count();
  }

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
    String state = BASE + "metadata.state";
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
    String state = BASE + "metadata.state";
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
        .isSubsetOf(BASE + "net.verbs.disni", BASE + "net.verbs.soft");
  }

  private static boolean mayImport(String layer, String other) {
    return other.equals(layer)
        || other.equals(THREADS)
        || MAY_IMPORT.getOrDefault(layer, Set.of()).contains(other);
  }

  /** The nearest package on the map, or else the top-level package. */
  private static String layerOf(String packageName) {
    if (packageName.length() < BASE.length()) {
      return LIBRARY;
    }
    String layer = packageName.substring(BASE.length());
    while (!MAY_IMPORT.containsKey(layer) && layer.contains(".")) {
      layer = layer.substring(0, layer.lastIndexOf('.'));
    }
    return layer;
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
    for (JavaClass user :
        CLASSES.stream().filter(one -> layerOf(one.getPackageName()).equals("caching")).toList()) {
      Set<String> used = uses.computeIfAbsent(fileOf(user), key -> new TreeSet<>());
      user.getDirectDependenciesFromSelf().forEach(one -> used.add(fileOf(one.getTargetClass())));
    }
    assertThat(uses).containsKey(BASE + "caching.Upstream");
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
        "io.regionfs.base.posix..",
        "io.regionfs.fs.fuse..");
    onlyIn("jnr-fuse", new String[] {"ru.serce.."}, "io.regionfs.fs.fuse..");
    onlyIn(
        "DiSNI",
        new String[] {"com.ibm.disni.."},
        "io.regionfs.net.auth.cm..",
        "io.regionfs.net.verbs.disni..",
        "io.regionfs.net.verbs.soft..",
        "io.regionfs.net.rpc.darpc..");
    onlyIn("DaRPC", new String[] {"com.ibm.darpc.."}, "io.regionfs.net.rpc.darpc..");
    onlyIn(
        "the Raft engine",
        new String[] {"com.alipay..", "org.rocksdb..", "com.lmax.."},
        "io.regionfs.metadata.server.raft..");
    onlyIn(
        "netty",
        new String[] {"io.netty.."},
        "io.regionfs.kubernetes.csi",
        "io.regionfs.net.s3",
        "io.regionfs.net.auth.tls..",
        "io.regionfs.metadata.server.raft..");
    onlyIn(
        "Micrometer",
        new String[] {"io.micrometer.."},
        "io.regionfs.metadata.server",
        "io.regionfs.metadata.server.term",
        "io.regionfs.daemon.monitor",
        "io.regionfs.daemon",
        "io.regionfs.daemon.meta",
        "io.regionfs.daemon.options",
        "io.regionfs.daemon.state");
    onlyIn(
        "gRPC",
        new String[] {"io.grpc..", "csi.v1..", "pluginregistration.."},
        "io.regionfs.kubernetes.csi");
    onlyIn("the AWS SDK", new String[] {"software.amazon.."}, "io.regionfs.net.s3");
    onlyIn(
        "Gson",
        new String[] {"com.google.gson.."},
        "io.regionfs.daemon.admin",
        "io.regionfs.copy.persist");
    onlyIn("JLine", new String[] {"org.jline.."}, "io.regionfs.cli..", "io.regionfs.jobs..");
    onlyIn("picocli", new String[] {"picocli.."}, "io.regionfs.cli..");
    onlyIn(
        "raw memory",
        new String[] {"sun.misc.."},
        "io.regionfs.base.posix..",
        "com.ibm.disni.util..");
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
                "io.regionfs.base.threads.(DaemonThreads|SystemEnvironment).*"));
    assertThat(
            CLASSES.stream()
                .filter(c ->
                    c.getPackageName()
                        .matches(
                            "io.regionfs.(metadata(?!.server.raft)|memory|caching|fs(?!.fuse)).*"))
                .flatMap(c -> c.getAccessesFromSelf().stream())
                .filter(access -> direct.matcher(access.getTarget().getFullName()).matches()))
        .isEmpty();
  }

  @Test
  void theLeaderKnowsChangesOfNamesOnlyByTheirDescriptions() {
    noClasses()
        .that()
        .resideInAPackage("io.regionfs.metadata.server..")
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
