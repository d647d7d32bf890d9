package io.regionfs.cli.status;

import io.regionfs.admin.CommandException;
import io.regionfs.admin.ControlClient;
import io.regionfs.admin.ControlCommand;
import io.regionfs.admin.Json;
import io.regionfs.client.Addresses;
import io.regionfs.monitor.PageData;
import io.regionfs.monitor.RetainedHistory;
import io.regionfs.monitor.WebPage;
import io.regionfs.temporary.RemoteMount;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the web page from a command instead of a node. On a host without a mount, the data comes
 * from a command on another host, which answers a line of stdin with a line of JSON.
 */
final class TopPage {
  private static final Logger LOG = LoggerFactory.getLogger(TopPage.class);
  private static final String NOW = "now";
  private static final String HISTORY = "history";

  private TopPage() {}

  /** The data as a node of this host has it. */
  record OfNode(ControlClient node) implements WebPage.Source {
    @Override
    public String now() {
      return Json.write(node.askForJson(ControlCommand.ACTIVITY, PageData.REQUEST));
    }

    @Override
    public String history() {
      return node.ask(ControlCommand.HISTORY).json();
    }
  }

  /** The data from the first host that answers. Its command ends with this process's pipe. */
  static final class OfCluster implements WebPage.Source {
    private final RemoteMount cluster;
    private final List<Path> paths;
    private @Nullable Process remote;

    /**
     * @param paths the one that the user has given, or none
     */
    OfCluster(RemoteMount cluster, List<Path> paths) {
      this.paths = paths;
      this.cluster = cluster;
    }

    @Override
    public String now() {
      return ask(NOW);
    }

    @Override
    public String history() {
      return ask(HISTORY);
    }

    private synchronized String ask(String question) {
      try {
        Optional<String> answer = remote == null ? Optional.empty() : ask(remote, question);
        List<String> words = new ArrayList<>(List.of("top", TopCommand.PAGE_DATA));
        paths.forEach(path -> words.add(path.toString()));
        for (String host : cluster.hosts()) {
          if (answer.isEmpty()) {
            remote =
                cluster
                    .commandOn(host, words, paths.isEmpty(), RemoteMount.Input.PIPE)
                    .redirectError(ProcessBuilder.Redirect.INHERIT)
                    .start();
            answer = ask(remote, question);
          }
        }
        return answer.orElseThrow(cluster::noAnswer);
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    /** Empty if the command has ended. Other lines than JSON are those of a login script. */
    private static Optional<String> ask(Process command, String question) {
      try {
        command.getOutputStream().write((question + "\n").getBytes(StandardCharsets.UTF_8));
        command.getOutputStream().flush();
        BufferedReader lines = command.inputReader(StandardCharsets.UTF_8);
        String line = lines.readLine();
        while (line != null && !line.startsWith("{")) {
          line = lines.readLine();
        }
        return Optional.ofNullable(line);
      } catch (IOException e) {
        return Optional.empty();
      }
    }
  }

  /** Serves until the process is ended. */
  static void serve(
      InetSocketAddress address, WebPage.Source data, PrintWriter out, PrintWriter err)
      throws IOException, InterruptedException {
    var unused = data.now(); // a cluster that does not answer is reported here, not in the browser
    RetainedHistory retained = new RetainedHistory(data);
    collect(retained);
    try (WebPage page = WebPage.open(address, retained, Addresses.hostName())) {
      if (!WebPage.warning(address).isEmpty()) {
        err.println("regionfs top: " + WebPage.warning(address));
        err.flush();
      }
      out.println("The page is at http://" + Addresses.text(page.address()) + "/ until Ctrl-C");
      out.flush();
      while (true) {
        Thread.sleep(PageData.PERIOD.toMillis());
        collect(retained);
      }
    }
  }

  private static void collect(RetainedHistory history) {
    try {
      history.collect();
    } catch (CommandException | UncheckedIOException | IllegalArgumentException e) {
      LOG.debug("No new history; the page says so if the cluster does not answer", e);
    }
  }

  /** The other end of {@link OfCluster}. */
  static void answer(WebPage.Source data, PrintWriter out) throws IOException {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      out.println(line.equals(HISTORY) ? data.history() : data.now());
      out.flush();
    }
  }
}
