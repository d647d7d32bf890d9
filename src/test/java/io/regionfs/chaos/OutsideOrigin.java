package io.regionfs.chaos;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/** What {@link Work#ORIGIN} has a cache of: a directory, or a prefix in the bucket of --bucket. */
record OutsideOrigin(Path directory) {
  /** The URL of a bucket that anybody may write; empty without --bucket. */
  private static final String BUCKET = System.getProperty("regionfs.bucket", "");

  /** As 'cache add' takes it. */
  String address() {
    return BUCKET.isEmpty() ? forPrograms() : "s3:/" + URI.create(forPrograms()).getPath();
  }

  /** As origin.py takes it. */
  String forPrograms() {
    return BUCKET.isEmpty() ? directory.toString() : BUCKET + "/" + directory.getFileName();
  }

  void put(String name, String content) throws IOException, InterruptedException {
    ProgramUser.give(Files.createDirectories(directory));
    if (BUCKET.isEmpty()) {
      ProgramUser.give(Files.writeString(directory.resolve(name), content));
      return;
    }
    HttpRequest put =
        HttpRequest.newBuilder(URI.create(forPrograms() + "/" + name))
            .version(HttpClient.Version.HTTP_1_1)
            .timeout(Duration.ofMinutes(1))
            .PUT(BodyPublishers.ofString(content))
            .build();
    var answer = HttpClient.newHttpClient().send(put, BodyHandlers.ofString());
    if (answer.statusCode() != 200) {
      throw new IOException(put + ": " + answer.body());
    }
  }
}
