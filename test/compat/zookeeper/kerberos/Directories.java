import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;

/**
 * Creates directories in HDFS one after another, and prints each one that is acknowledged.
 */
public final class Directories {
  private static final int PAUSE_MS = 20;

  private Directories() {
  }

  /** After a line of input, prints the directories that HDFS has, and ends. */
  public static void main(String[] args) throws Exception {
    try (FileSystem hdfs = FileSystem.get(new Configuration())) {
      for (int i = 0; System.in.available() == 0; i++) {
        if (hdfs.mkdirs(new Path("/d" + i))) {
          System.out.println("created d" + i);
        }
        Thread.sleep(PAUSE_MS);
      }
      for (FileStatus status : hdfs.listStatus(new Path("/"))) {
        System.out.println("found " + status.getPath().getName());
      }
    }
  }
}
