package io.regionfs.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.CommonCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;

/** A Maven project elsewhere uses the library, as docs/library.md says. */
@Tag("full")
class PublishedLibraryIT extends CommonCluster {
  private static final Path LIBRARY = Shell.TOP.resolve("target/library");

  private static final String PROJECT =
      """
      <project>
        <modelVersion>4.0.0</modelVersion>
        <groupId>org.example</groupId>
        <artifactId>visitors</artifactId>
        <version>1</version>
        <properties>
          <maven.compiler.release>25</maven.compiler.release>
          <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
        </properties>
        <dependencies>
          <dependency>
            <groupId>io.regionfs</groupId>
            <artifactId>regionfs-client</artifactId>
            <version>VERSION</version>
          </dependency>
        </dependencies>
        <build>
          <plugins>
            <!-- The versions that this build has fetched. -->
            <plugin>
              <artifactId>maven-resources-plugin</artifactId>
              <version>3.5.0</version>
            </plugin>
            <plugin>
              <artifactId>maven-compiler-plugin</artifactId>
              <version>3.16.0</version>
              <configuration>
                <showWarnings>true</showWarnings>
                <compilerArgs>
                  <arg>-Xlint:all</arg>
                  <arg>-Werror</arg>
                </compilerArgs>
              </configuration>
            </plugin>
          </plugins>
        </build>
      </project>
      """;

  private static final String PROGRAM =
      """
      import static java.nio.file.StandardOpenOption.READ;
      import static java.nio.file.StandardOpenOption.WRITE;

      import io.regionfs.Region;
      import java.net.URI;
      import java.nio.file.FileSystem;
      import java.nio.file.FileSystems;
      import java.nio.file.Files;
      import java.nio.file.Path;
      import java.util.Map;

      class Visitors {
        public static void main(String[] args) throws Exception {
          try (FileSystem cluster = FileSystems.newFileSystem(URI.create(args[0]), Map.of())) {
            Path visitors = cluster.getPath("/visitors");
            System.out.print(Files.readString(cluster.getPath("/greeting")));
            try (Region region = Region.open(visitors, READ, WRITE)) {
              System.out.println(region.getAndAdd(0, 1));
            }
          }
        }
      }
      """;

  @TempDir private Path project;

  @SuppressWarnings("NullAway.Init") // set before the first test
  PublishedLibraryIT() {}

  @Test
  void aProjectNeedsOnlyItsCoordinates() throws Exception {
    assumeThat(LIBRARY).as("the library, which 'mvn verify' builds").exists();
    assumeThat(cluster.shell.run("sh", "-c", "command -v mvn").exit()).as("Maven").isZero();
    String version = publish(project.resolve("repository"));
    Files.writeString(project.resolve("pom.xml"), PROJECT.replace("VERSION", version));
    Path sources = Files.createDirectories(project.resolve("src/main/java"));
    Files.writeString(sources.resolve("Visitors.java"), PROGRAM);
    Path dependencies = project.resolve("dependencies");
    cluster
        .shell
        .run(
            "mvn",
            "--offline",
            "--quiet",
            "--batch-mode",
            "--file",
            project,
            "-Dmaven.repo.local=" + project.resolve("repository"),
            "compile",
            "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath",
            "-Dmdep.outputFile=" + dependencies)
        .succeeded();
    String jars = Files.readString(dependencies);
    assertThat(Stream.of(jars.split(File.pathSeparator)).map(jar -> Path.of(jar).getFileName()))
        .as("what comes with the library")
        .map(jar -> jar.toString().replaceAll("-[0-9]+([.][0-9]+)*", ""))
        .containsExactlyInAnyOrder(
            "regionfs-client.jar", "slf4j-api.jar", "jffi.jar", "jffi-native.jar");

    Files.writeString(cluster.mnt(1).resolve("greeting"), "Visitors before you: ");
    Files.write(cluster.mnt(1).resolve("visitors"), new byte[] {41, 0, 0, 0, 0, 0, 0, 0});
    String classPath = project.resolve("target/classes") + File.pathSeparator + jars;
    Shell.Result result =
        cluster.exec(
            2, "java", "-cp", classPath, "Visitors", "regionfs://" + ClusterFixture.METADATA);
    assertThat(result.succeeded().out()).isEqualTo("Visitors before you: 41\n");
    assertThat(Files.readAllBytes(cluster.mnt(2).resolve("visitors"))).startsWith(42, 0);
  }

  /** The build leaves out what it does not know to be needed. */
  @Test
  void theLibraryHasAllPublicClasses() throws Exception {
    assumeThat(LIBRARY).as("the library, which 'mvn verify' builds").exists();
    try (JarFile library = new JarFile(jar().toFile());
        Stream<Path> classes = Files.list(Shell.TOP.resolve("target/classes/io/regionfs"))) {
      assertThat(classes.map(file -> file.getFileName().toString()))
          .filteredOn(name -> name.endsWith(".class") && !name.equals("package-info.class"))
          .allSatisfy(name -> assertThat(library.getEntry("io/regionfs/" + name)).isNotNull());
    }
  }

  private static Path jar() throws IOException {
    try (Stream<Path> built = Files.list(LIBRARY)) {
      return built
          .filter(file -> file.toString().matches(".*-[0-9.]+\\.jar"))
          .findAny()
          .orElseThrow();
    }
  }

  /**
   * Makes a repository with the library and all that is in the one of this build. Returns the
   * version.
   */
  private static String publish(Path repository) throws IOException {
    Path jarOfSlf4j =
        Path.of(Logger.class.getProtectionDomain().getCodeSource().getLocation().getPath());
    Path known = jarOfSlf4j.resolve("../../../../..").normalize(); // org/slf4j/NAME/VERSION/JAR
    link(known, repository, "io");
    link(known.resolve("io"), repository.resolve("io"), "regionfs");
    Path jar = jar();
    String name = jar.getFileName().toString().replace(".jar", "");
    String version = name.replace("regionfs-client-", "");
    Path place =
        Files.createDirectories(repository.resolve("io/regionfs/regionfs-client").resolve(version));
    Files.copy(jar, place.resolve(name + ".jar"));
    Files.copy(LIBRARY.resolve("pom.xml"), place.resolve(name + ".pom"));
    return version;
  }

  private static void link(Path from, Path to, String except) throws IOException {
    Files.createDirectories(to);
    List<Path> entries;
    try (Stream<Path> all = Files.list(from)) {
      entries = all.filter(entry -> !entry.endsWith(except)).toList();
    }
    for (Path entry : entries) {
      Files.createSymbolicLink(to.resolve(entry.getFileName()), entry);
    }
  }
}
