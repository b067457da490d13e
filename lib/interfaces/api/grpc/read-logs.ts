// Serves `Relay.ReadLogs`, by reading both streams of an attempt from its agent.
import { setTimeout as sleep } from 'node:timers/promises';
import { TepuiError } from '../../../base/primitives/index.js';
import { RELAY_CHUNK_BYTES, agentReply, required, type api } from '../../../protocol/wire/index.js';
import { toAttempt, type ScheduledAttempt } from './relay-access.js';

type Ask = (request: api.AgentRequest) => Promise<Uint8Array>;

interface StreamEnd {
  readonly data: Buffer;
  readonly truncated: boolean;
  readonly ended: boolean;
}

const MAX_BYTES = 1 << 20;
/** Ends the read of a task that writes faster than it is read, and of an agent that ignores `tail_bytes`. */
const MAX_CALLS = (4 * MAX_BYTES) / RELAY_CHUNK_BYTES;
/** The relay's bandwidth between masters is renewed this often. */
const OVERLOAD_PAUSE_MS = 100;

export async function readLogs(
  ask: Ask,
  attempt: ScheduledAttempt,
  limitBytes: number,
): Promise<api.ReadLogsReply> {
  if (limitBytes > MAX_BYTES)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `limit_bytes is ${limitBytes}, and the limit is ${MAX_BYTES}; read more with \`tepui logs\` or CallAgent`,
    );
  const bytes = limitBytes === 0 ? MAX_BYTES : limitBytes;
  const stdout = await readEnd(ask, attempt, false, bytes);
  const stderr = await readEnd(ask, attempt, true, bytes);
  return {
    stdout: stdout.data,
    stderr: stderr.data,
    truncated: stdout.truncated || stderr.truncated,
    ended: stdout.ended,
    framework_id: attempt.frameworkId,
    task_id: attempt.taskId,
    agent_id: attempt.agentId,
  };
}

async function readEnd(
  ask: Ask,
  attempt: ScheduledAttempt,
  stderr: boolean,
  bytes: number,
): Promise<StreamEnd> {
  const parts: Uint8Array[] = [];
  let [cursor, truncated, ended] = ['', false, true];
  for (let calls = 1; ; calls++) {
    const read_output = { stderr, cursor, wait: false, tail_bytes: bytes };
    const reply = await ask(toAttempt({ read_output }, attempt)).catch((error: TepuiError) => {
      if (error.code !== 'OVERLOADED' || calls >= MAX_CALLS) throw error;
      return sleep(OVERLOAD_PAUSE_MS, null);
    });
    if (reply === null) continue;
    const output = required(agentReply.decode(reply).output, 'output');
    parts.push(output.data);
    cursor = output.cursor;
    truncated ||= output.tail_cut === true || output.skipped;
    ended &&= output.ended;
    if (output.more && calls < MAX_CALLS) continue;
    const all = Buffer.concat(parts);
    return { data: all.subarray(-bytes), truncated: truncated || output.more || all.length > bytes, ended };
  }
}
