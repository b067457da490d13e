// JSON.parse cannot be interrupted, and may take a second for the largest body. So a thread converts large JSON to and from protobuf.
import { shareNameOf, type Access } from '../../../protocol/auth/index.js';
import { converterThread, type OffloadTask } from '../../../base/offload/index.js';
import { mesosCodecs, mesosJson, methodJson } from '../../../protocol/wire/index.js';

/** Up to this size, the costliest JSON takes about as long as starting the thread would. */
export const SMALL_JSON_BYTES: number = 64 << 10;

interface Message<Name extends string = string> {
  /** The path of a gRPC method, or the name of a Mesos message. */
  readonly name: Name;
  readonly bytes: Uint8Array;
}

export const JSON_REQUEST: OffloadTask<Message, Uint8Array> = {
  name: 'json-request',
  run: ({ name, bytes }) => methodJson(name).request(new TextDecoder().decode(bytes).trim() || '{}'),
};

/** Gives one line. */
export const JSON_REPLY: OffloadTask<Message, Uint8Array> = {
  name: 'json-reply',
  run: ({ name, bytes }) => Buffer.from(`${methodJson(name).response(asBuffer(bytes))}\n`),
};

export const MESOS_JSON: OffloadTask<Message<'call' | 'masterCall'>, Uint8Array> = {
  name: 'mesos-json',
  run: ({ name, bytes }) => mesosCodecs[name].encode(mesosJson[name].decode(bytes) as never),
};

/** Runs the task here for a small input, and otherwise in the thread. */
export async function convert<Input extends { readonly bytes: Uint8Array }>(
  access: Access,
  task: OffloadTask<Input, Uint8Array>,
  input: Input,
): Promise<Buffer> {
  const sizeBytes = input.bytes.length;
  if (sizeBytes <= SMALL_JSON_BYTES) return asBuffer(task.run(input));
  const [output] = await converterThread.map({ principal: shareNameOf(access), sizeBytes }, task, [input]);
  return asBuffer(output!);
}

function asBuffer({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
}
