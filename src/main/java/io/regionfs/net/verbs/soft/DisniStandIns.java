package io.regionfs.net.verbs.soft;

import com.ibm.disni.util.NetUtils;
import io.regionfs.base.posix.RawMemory;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicBoolean;
import org.objectweb.asm.ClassWriter;
import org.objectweb.asm.MethodVisitor;
import org.objectweb.asm.Opcodes;
import org.objectweb.asm.Type;
import org.slf4j.Logger;
import org.slf4j.helpers.NOPLogger;

/**
 * Replaces three classes of DiSNI:
 *
 * <ul>
 *   <li>NativeAffinity loads a native library that RegionFS does not need.
 *   <li>MemoryUtils accesses internals of the JDK, which Java forbids.
 *   <li>DiSNILogger would log several lines about each connection, at INFO, into the log of the
 *       program that uses the library.
 * </ul>
 *
 * <p>The replacements are defined in DiSNI's package before DiSNI loads its own classes. So DiSNI's
 * jar stays unchanged, and the order of the class path does not matter. Source files in that
 * package would clash with the jar's classes in the shaded jar.
 */
public final class DisniStandIns {
  private static final String PACKAGE = "com/ibm/disni/util/";

  private static final AtomicBoolean DEFINED = new AtomicBoolean();

  private DisniStandIns() {}

  /**
   * Defines the replacements. Later calls do nothing.
   *
   * @throws IllegalStateException if DiSNI's own classes are in use already
   */
  public static void define() throws IllegalAccessException {
    if (!DEFINED.compareAndSet(false, true)) {
      return;
    }
    MethodHandles.Lookup lookup =
        MethodHandles.privateLookupIn(NetUtils.class, MethodHandles.lookup());
    try {
      lookup.defineClass(nativeAffinity());
      lookup.defineClass(memoryUtils());
      lookup.defineClass(logger());
    } catch (LinkageError e) {
      throw new IllegalStateException("the provider must be seated before DiSNI's first use", e);
    }
  }

  private static byte[] nativeAffinity() {
    ClassWriter out = begin("NativeAffinity");
    MethodVisitor set = method(out, "setAffinity", "(J)V");
    set.visitInsn(Opcodes.RETURN);
    end(set);
    MethodVisitor get = method(out, "getAffinity", "()J");
    get.visitInsn(Opcodes.LCONST_0);
    get.visitInsn(Opcodes.LRETURN);
    end(get);
    return end(out);
  }

  private static byte[] memoryUtils() {
    String descriptor =
        MethodType.methodType(long.class, ByteBuffer.class).toMethodDescriptorString();
    ClassWriter out = begin("MemoryUtils");
    MethodVisitor get = method(out, "getAddress", descriptor);
    get.visitVarInsn(Opcodes.ALOAD, 0);
    get.visitMethodInsn(
        Opcodes.INVOKESTATIC,
        Type.getInternalName(RawMemory.class),
        "addressOf",
        descriptor,
        false);
    get.visitInsn(Opcodes.LRETURN);
    end(get);
    return end(out);
  }

  private static byte[] logger() {
    ClassWriter out = begin("DiSNILogger");
    MethodVisitor get =
        method(out, "getLogger", MethodType.methodType(Logger.class).toMethodDescriptorString());
    get.visitFieldInsn(
        Opcodes.GETSTATIC,
        Type.getInternalName(NOPLogger.class),
        "NOP_LOGGER",
        Type.getDescriptor(NOPLogger.class));
    get.visitInsn(Opcodes.ARETURN);
    end(get);
    return end(out);
  }

  private static ClassWriter begin(String name) {
    ClassWriter out = new ClassWriter(ClassWriter.COMPUTE_MAXS);
    out.visit(
        Opcodes.V1_8,
        Opcodes.ACC_PUBLIC | Opcodes.ACC_SUPER,
        PACKAGE + name,
        null,
        "java/lang/Object",
        null);
    return out;
  }

  private static MethodVisitor method(ClassWriter out, String name, String descriptor) {
    MethodVisitor method =
        out.visitMethod(
            Opcodes.ACC_PUBLIC | Opcodes.ACC_STATIC, name, descriptor, null, new String[0]);
    method.visitCode();
    return method;
  }

  private static void end(MethodVisitor method) {
    method.visitMaxs(0, 0);
    method.visitEnd();
  }

  private static byte[] end(ClassWriter out) {
    out.visitEnd();
    return out.toByteArray();
  }
}
