import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.stream.Stream;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.ClassVisitor;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.Opcodes;

/**
 * Gives the classes of Java 5 in a jar the format of Java 6, which adds stack map frames. Their
 * code stays as it is. Java caches only classes with frames in their verified and linked form, and
 * every process needs these libraries at its start (decision 47).
 *
 * <p>The build runs it with the jar as both class path and argument.
 */
final class UpgradeClasses {
  private static final List<String> LIBRARIES =
      List.of("picocli", "org/objectweb/asm", "jnr/x86asm", "com/kenai/jnr", "com/ibm/darpc");

  private UpgradeClasses() {}

  public static void main(String[] arguments) throws IOException {
    try (FileSystem jar = FileSystems.newFileSystem(Path.of(arguments[0]))) {
      for (String library : LIBRARIES) {
        try (Stream<Path> files = Files.walk(jar.getPath(library))) {
          for (Path file : files.filter(one -> one.toString().endsWith(".class")).toList()) {
            upgrade(file);
          }
        }
      }
    }
  }

  private static void upgrade(Path file) throws IOException {
    ClassReader reader = new ClassReader(Files.readAllBytes(file));
    if (reader.readUnsignedShort(6) >= Opcodes.V1_6) {
      return;
    }
    ClassWriter writer = new ClassWriter(ClassWriter.COMPUTE_FRAMES);
    reader.accept(
        new ClassVisitor(Opcodes.ASM9, writer) {
          @Override
          public void visit(
              int old, int access, String name, String signature, String parent, String[] faces) {
            super.visit(Opcodes.V1_6, access, name, signature, parent, faces);
          }
        },
        0);
    FileTime modified = Files.getLastModifiedTime(file);
    Files.write(file, writer.toByteArray());
    Files.setLastModifiedTime(file, modified); // the build is reproducible
  }
}
