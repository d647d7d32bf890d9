package io.regionfs.metadata.server.raft;

import java.util.logging.Level;
import java.util.logging.Logger;

/**
 * Stops the engine's libraries from writing log files of their own and needless warnings. The
 * engine and its transport log through SLF4J, under com.alipay.
 */
final class EngineLogging {
  // The reference is needed, because the JDK forgets the levels of loggers that nobody references.
  // This logger warns that an old protoc generated the engine's messages. They come from replicas
  // only.
  private static final Logger PROTOBUF = Logger.getLogger("com.google.protobuf.GeneratedMessage");

  private EngineLogging() {}

  /** To be called before the first class of the engine's transport is loaded. */
  static void restrain() {
    PROTOBUF.setLevel(Level.SEVERE);
    // Otherwise the transport would create log files in the home directory.
    System.setProperty("sofa.middleware.log.disable", "true");
    System.setProperty("sofa.middleware.log.internal.level", "ERROR");
  }
}
