package io.regionfs.cli.process;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ConfiguratorRank;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.OutputStreamAppender;
import ch.qos.logback.core.encoder.LayoutWrappingEncoder;
import ch.qos.logback.core.rolling.RollingFileAppender;
import ch.qos.logback.core.rolling.SizeBasedTriggeringPolicy;
import ch.qos.logback.core.spi.ContextAwareBase;
import ch.qos.logback.core.util.FileSize;
import io.regionfs.base.model.UserInput;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Configures logging. Commands log warnings to stderr. A node in the background logs everything to
 * a file in the state directory. {@code REGIONFS_LOG=debug} raises the level.
 *
 * <p>Logback finds this class through META-INF/services. A logback.xml on the class path, or {@code
 * -Dlogback.configurationFile}, takes precedence.
 */
@ConfiguratorRank(Logging.BELOW_CONFIGURATION_FILES)
public final class Logging extends ContextAwareBase implements Configurator {
  static final int BELOW_CONFIGURATION_FILES = ConfiguratorRank.FALLBACK + 1;

  /** System property with the path of the log file. */
  private static final String FILE = "regionfs.log";

  private static final String LEVEL = "regionfs.log.level";

  /**
   * Stops the transport of the Raft engine from writing its own log files in the user's home
   * directory.
   */
  private static final String ENGINES_OWN = "sofa.middleware.log.disable";

  /**
   * The loggers of the Raft engine. It logs each failed attempt to reach a replica as an error with
   * a stack trace, twice a second. RegionFS logs the important events itself.
   */
  private static final String ENGINE = "com.alipay";

  /** The name of an appender. */
  private static final String STDERR = "regionfs-stderr";

  private static final long FILE_BYTES = 10L << 20;
  private static final int OLD_FILES = 3;

  /** Logs to this file from now on; null: to stderr. */
  public static void to(@Nullable Path file) {
    System.setProperty(ENGINES_OWN, "true");
    if (file != null) {
      System.setProperty(FILE, file.toString());
    }
    System.setProperty(LEVEL, "INFO");
    // A class that was used to read the options may have made its logger already.
    if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context
        && context.getLogger(Logger.ROOT_LOGGER_NAME).detachAppender(STDERR)) {
      var _ = new Logging().configure(context);
    }
  }

  /** A log names files, whatever their directories' modes are. */
  static void makePrivate(Path file) throws IOException {
    new NumberedLogs(file, OLD_FILES).makePrivate();
  }

  @Override
  public ExecutionStatus configure(LoggerContext context) {
    return configure(context, System.getProperty(FILE));
  }

  /**
   * @param file the log file; null: stderr
   */
  ExecutionStatus configure(LoggerContext context, @Nullable String file) {
    OutputStreamAppender<ILoggingEvent> appender =
        file == null ? toStderr() : toFile(context, file);
    LayoutWrappingEncoder<ILoggingEvent> encoder = new LayoutWrappingEncoder<>();
    encoder.setContext(context);
    encoder.setLayout(new LogLayout());
    encoder.start();
    appender.setContext(context);
    appender.setEncoder(encoder);
    appender.start();
    Logger root = context.getLogger(Logger.ROOT_LOGGER_NAME);
    root.setLevel(Level.WARN);
    root.addAppender(appender);
    context.getLogger("io.regionfs").setLevel(level());
    context.getLogger("software.amazon").setLevel(Level.OFF); // it may quote signed requests
    context
        .getLogger(ENGINE)
        .setLevel(level().isGreaterOrEqual(Level.INFO) ? Level.OFF : Level.WARN);
    return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
  }

  private static Level level() {
    String wanted = System.getenv("REGIONFS_LOG");
    return Level.toLevel(
        wanted == null ? System.getProperty(LEVEL, "WARN") : UserInput.strip(wanted), Level.INFO);
  }

  private static OutputStreamAppender<ILoggingEvent> toStderr() {
    ConsoleAppender<ILoggingEvent> appender = new ConsoleAppender<>();
    appender.setName(STDERR);
    appender.setTarget("System.err");
    return appender;
  }

  private static OutputStreamAppender<ILoggingEvent> toFile(LoggerContext context, String file) {
    RollingFileAppender<ILoggingEvent> appender = new RollingFileAppender<>();
    appender.setContext(context);
    appender.setFile(file);
    NumberedLogs old = new NumberedLogs(Path.of(file), OLD_FILES);
    old.setContext(context);
    old.setParent(appender);
    old.start();
    SizeBasedTriggeringPolicy<ILoggingEvent> size = new SizeBasedTriggeringPolicy<>();
    size.setContext(context);
    size.setMaxFileSize(new FileSize(FILE_BYTES));
    size.start();
    appender.setRollingPolicy(old);
    appender.setTriggeringPolicy(size);
    return appender;
  }
}
