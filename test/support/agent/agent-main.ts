import { parseResources } from '../../../lib/base/resources/index.js';
import { randomBytes } from 'node:crypto';
import { lifelineFd, runAgentProcess } from '../../../lib/agent/index.js';
import type { LinkEvents, MasterConnector, MasterMessage } from '../../../lib/agent/common/link.js';
import { lineLogger } from '../../../lib/agent/tasks/supervisor/line-logger.js';
import { SYSTEM } from '../../../lib/client/internal/index.js';
import { TepuiError } from '../../../lib/base/primitives/index.js';
import type { FilesAnswer, FromAgent, ToAgent } from './agent-process.js';

/** The program of an agent whose masters are played by the test. Its streams go over IPC to the parent process. */
const links = new Map<number, LinkEvents>();
let lastLink = 0;
const fileCalls = new Map<number, (answer: FilesAnswer) => void>();
let lastCall = 0;
const tell = (message: FromAgent): void => {
  if (process.connected) process.send?.(message);
};

const connector: MasterConnector = {
  connect: (address, registration, events) => {
    const link = ++lastLink;
    links.set(link, events);
    tell({ kind: 'connect', link, address, registration });
    return {
      // A reply's `onSent` callback cannot be sent over IPC, so call it here.
      send: (message) => {
        if (message.kind !== 'relayed-reply') return tell({ kind: 'send', link, message });
        tell({ kind: 'reply', reply: { ...message.reply, body: Buffer.from(message.reply.body) } });
        message.onSent();
      },
      callFiles: async ({ name: method, request, response }, given) => {
        const call = ++lastCall;
        const base64 = Buffer.from(request.encode(given as never)).toString('base64');
        const answer = await new Promise<FilesAnswer>((resolve) => {
          fileCalls.set(call, resolve);
          tell({ kind: 'files', call, method, base64 });
        }).finally(() => fileCalls.delete(call));
        if (typeof answer !== 'string') throw new TepuiError(answer.code, answer.message);
        return response.decode(Buffer.from(answer, 'base64'));
      },
      close: () => {
        for (const settle of fileCalls.values())
          settle({ code: 'INTERNAL', message: 'the channel was closed' });
        links.delete(link);
        tell({ kind: 'close', link });
      },
    };
  },
  close: () => {},
};

/** Restores the body of a relayed call to a Buffer, which IPC has turned into JSON. */
function withBytes(message: MasterMessage): MasterMessage {
  if (message.kind !== 'relayed-call') return message;
  return { ...message, call: { ...message.call, body: Buffer.from(message.call.body) } };
}

process.on('message', (message: ToAgent) => {
  if (message.kind === 'files') return fileCalls.get(message.call)?.(message.answer);
  const events = links.get(message.link);
  if (message.kind === 'deliver') events?.onMessage(withBytes(message.message));
  else if (links.delete(message.link)) events?.onClosed(message.reason);
});
// The IPC channel to the test may close before this process exits.
process.on('disconnect', () => {});

const lifeline = lifelineFd(process.env);
const [directory, supervisorMain] = process.argv.slice(2);
const containers = process.env['CONTAINERS'];
const isolation = process.env['ISOLATION'];
await runAgentProcess({
  directory: directory!,
  hostname: 'test',
  resources: parseResources(process.env['RESOURCES'] ?? 'cpus:4;mem:4096;disk:1024'),
  attributes: [],
  masters: ['m1', 'm2', 'm3'],
  connector,
  logger: lineLogger({ pid: process.pid }),
  clock: SYSTEM.clock,
  timers: SYSTEM.timers,
  random: { uint32: () => randomBytes(4).readUInt32LE() },
  ...(lifeline === undefined ? {} : { lifelineFd: lifeline }),
  ...(isolation === undefined
    ? {}
    : { isolation: JSON.parse(isolation) as object, http: { listen: '127.0.0.1:0' } }),
  ...(containers === undefined ? {} : { containers: JSON.parse(containers) as object }),
  ...(JSON.parse(process.env['OPTIONS'] ?? '{}') as object),
  ...(supervisorMain === undefined ? {} : { supervisorMain }),
});
