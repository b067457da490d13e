import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.apache.storm.Config;
import org.apache.storm.StormSubmitter;
import org.apache.storm.spout.SpoutOutputCollector;
import org.apache.storm.task.TopologyContext;
import org.apache.storm.topology.BasicOutputCollector;
import org.apache.storm.topology.OutputFieldsDeclarer;
import org.apache.storm.topology.TopologyBuilder;
import org.apache.storm.topology.base.BaseBasicBolt;
import org.apache.storm.topology.base.BaseRichSpout;
import org.apache.storm.tuple.Fields;
import org.apache.storm.tuple.Tuple;
import org.apache.storm.tuple.Values;

/** Each worker that runs this topology writes the sum of 1 to 1,000 to the file in the argument. */
public final class SumTopology {
  private static final int LAST = 1000;

  private SumTopology() {}

  /** Submits it under the name "sum". */
  public static void main(String[] args) throws Exception {
    TopologyBuilder builder = new TopologyBuilder();
    builder.setSpout("numbers", new Numbers());
    builder.setBolt("sum", new Sum(args[0])).globalGrouping("numbers");
    Config config = new Config();
    config.setNumWorkers(2);
    // An idle spout would otherwise be asked a thousand times a second.
    config.put(Config.TOPOLOGY_SLEEP_SPOUT_WAIT_STRATEGY_TIME_MS, 100);
    StormSubmitter.submitTopology("sum", config, builder.createTopology());
  }

  private static final class Numbers extends BaseRichSpout {
    private transient SpoutOutputCollector collector;
    private int next = 1;

    @Override
    public void open(Map<String, Object> config, TopologyContext context, SpoutOutputCollector to) {
      collector = to;
    }

    @Override
    public void nextTuple() {
      if (next <= LAST) {
        collector.emit(new Values(next), next);
        next++;
      }
    }

    @Override
    public void fail(Object number) {
      collector.emit(new Values(number), number);
    }

    @Override
    public void declareOutputFields(OutputFieldsDeclarer declarer) {
      declarer.declare(new Fields("number"));
    }
  }

  private static final class Sum extends BaseBasicBolt {
    private final String file;
    private final Set<Integer> seen = new HashSet<>();

    Sum(String file) {
      this.file = file;
    }

    @Override
    public void execute(Tuple tuple, BasicOutputCollector collector) {
      if (seen.add(tuple.getInteger(0)) && seen.size() == LAST) {
        try {
          Files.writeString(Path.of(file), seen.stream().mapToInt(one -> one).sum() + "\n");
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
      }
    }

    @Override
    public void declareOutputFields(OutputFieldsDeclarer declarer) {}
  }
}
