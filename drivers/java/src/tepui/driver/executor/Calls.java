package tepui.driver.executor;

import org.apache.mesos.executor.Protos.Call;
import tepui.driver.link.Fields;
import tepui.driver.link.Outgoing;

/** Encodes executor calls. */
final class Calls {
  private Calls() {}

  static Outgoing message(byte[] data) {
    byte[] message = new Fields().bytes(Call.Message.DATA_FIELD_NUMBER, data).toByteArray();
    byte[] fields = encode(Call.Type.MESSAGE, Call.MESSAGE_FIELD_NUMBER, message);
    return new Outgoing("MESSAGE", fields, Outgoing.Recovery.FORGET);
  }

  static byte[] encode(Call.Type type, int field, byte[] message) {
    return new Fields()
        .number(Call.TYPE_FIELD_NUMBER, type.getNumber()).bytes(field, message).toByteArray();
  }
}
