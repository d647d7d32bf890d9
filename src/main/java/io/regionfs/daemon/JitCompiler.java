package io.regionfs.daemon;

import com.sun.management.HotSpotDiagnosticMXBean;
import java.lang.management.ManagementFactory;

/** Asks the JVM for its compiler, because the user's options can override the launcher's choice. */
final class JitCompiler {
  private JitCompiler() {}

  /** C2, C1, none, or unknown if the JVM is not HotSpot. */
  static String ofThisProcess() {
    try {
      var jvm = ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
      if (jvm == null) {
        return "unknown";
      }
      if (is(jvm, "UseCompiler", "false")) {
        return "none";
      }
      return is(jvm, "TieredCompilation", "false") || is(jvm, "TieredStopAtLevel", "4")
          ? "C2"
          : "C1";
    } catch (IllegalArgumentException | NoClassDefFoundError e) {
      return "unknown";
    }
  }

  private static boolean is(HotSpotDiagnosticMXBean jvm, String option, String value) {
    return jvm.getVMOption(option).getValue().equals(value);
  }
}
