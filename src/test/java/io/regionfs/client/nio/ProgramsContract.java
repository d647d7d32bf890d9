package io.regionfs.client.nio;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.lucene.document.Document;
import org.apache.lucene.document.Field;
import org.apache.lucene.document.StringField;
import org.apache.lucene.index.DirectoryReader;
import org.apache.lucene.index.IndexWriter;
import org.apache.lucene.index.IndexWriterConfig;
import org.apache.lucene.index.Term;
import org.apache.lucene.search.IndexSearcher;
import org.apache.lucene.search.TermQuery;
import org.apache.lucene.store.Directory;
import org.apache.lucene.store.MMapDirectory;
import org.apache.lucene.store.NIOFSDirectory;
import org.junit.jupiter.api.Test;

/** Programs of others that take a path. */
public interface ProgramsContract {
  /** An empty directory. */
  Path directory();

  @Test
  default void luceneIndexesAndSearches() throws IOException {
    Path index = directory().resolve("index");
    try (Directory files = new NIOFSDirectory(index)) {
      for (int part = 0; part < 3; part++) {
        try (IndexWriter writer = new IndexWriter(files, new IndexWriterConfig())) {
          for (int i = 0; i < 500; i++) {
            Document document = new Document();
            document.add(new StringField("number", Integer.toString(i), Field.Store.YES));
            writer.addDocument(document);
          }
        }
      }
      assertThat(found(files, "7")).isEqualTo(3);
    }
    try (Directory files = new MMapDirectory(index)) {
      assertThat(found(files, "499")).isEqualTo(3);
      assertThat(found(files, "500")).isZero();
    }
  }

  private static int found(Directory files, String number) throws IOException {
    try (DirectoryReader reader = DirectoryReader.open(files)) {
      return new IndexSearcher(reader).count(new TermQuery(new Term("number", number)));
    }
  }

  @Test
  default void anArchiveIsAFileSystem() throws IOException {
    Path archive = directory().resolve("archive.zip");
    try (FileSystem zip = FileSystems.newFileSystem(archive, Map.of("create", "true"))) {
      Files.writeString(zip.getPath("/a"), "in the archive");
      Files.copy(zip.getPath("/a"), directory().resolve("out"));
      Files.copy(directory().resolve("out"), zip.getPath("/b"));
    }
    try (FileSystem zip = FileSystems.newFileSystem(archive)) {
      assertThat(zip.getPath("/b")).hasContent("in the archive");
    }
  }
}
