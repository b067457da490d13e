// The resolver's process. It runs in the agent's data directory, and listens for DNS from the agent's first update on.
import fs from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { raiseCpuPriority } from '../../../../base/tools/index.js';
import { dnsServer, type DnsServer } from '../../../../workloads/dns/index.js';
import { parseAddress } from '../../../../protocol/net/index.js';
import { lifelineFd, watchLifeline } from '../../../common/lifeline.js';
import { acquireLock } from '../../../common/lock.js';
import { agentDirectory } from '../../../common/names.js';
import { guardReplyTable } from '../../reply-table.js';
import { thisPlatform } from '../../../common/platform/index.js';
import { protectFromOomKiller } from '../../../common/platform/oom-score.js';
import { AgentLink } from './agent-link.js';
import { handOver, reportToPredecessor, takeOver } from './handover.js';
import { spawnResolver } from './launch.js';
import { LOOK_MS, DetachedProcessLifetime } from './lifetime.js';
import { ResolverNames } from './names.js';
import {
  CONFIG_VARIABLE,
  failureOf,
  receive,
  resolverFile,
  send,
  type ResolverLaunch,
  type ResolverListener,
  type ToResolver,
} from './protocol.js';

const STDOUT = 1;

const config = process.env[CONFIG_VARIABLE]!;
const listener = JSON.parse(config) as ResolverListener;
// The paths are relative, since a Unix socket's address is at most 107 bytes long.
const directory = agentDirectory('.');
const lifeline = lifelineFd(process.env);
const agent = new AgentLink();
const names = new ResolverNames((name) => agent.ask(name));
let serving: Promise<DnsServer> | undefined;
let replacing: Promise<void> | undefined;
let hasParentExited = false;

async function listen(): Promise<DnsServer> {
  const log = (level: 'warn' | 'error') => (fields: object, message: string) =>
    agent.send({ op: 'log', level, fields, message });
  const server = dnsServer({
    ...names.optionsFor(listener),
    logger: { warn: log('warn'), error: log('error') },
  });
  const { host, port } = parseAddress(listener.listen);
  if (!(await takeOver(server))) await server.start(host, port);
  if (listener.kind === 'cluster' && listener.device !== undefined)
    guardReplyTable(listener.device, ({ message }) =>
      log('warn')(
        { error: message },
        "cannot restore the load balancer's nftables rule after a firewall's reload",
      ),
    );
  return server;
}

async function replace(launch: ResolverLaunch): Promise<void> {
  const server = await serving;
  if (server === undefined) return;
  const successor = spawnResolver(launch, {
    dataDir: '.',
    outputFd: STDOUT,
    lifelineFd: lifeline,
    isSuccessor: true,
  });
  await handOver(server, successor, () => agent.disconnect());
}

function serveAgent(socket: Socket): void {
  agent.connect(socket);
  socket.once('close', exitIfAbandoned);
  receive(socket, (message: ToResolver) => {
    if (message.op === 'answer') return agent.answered(message);
    if (message.op === 'replace')
      return void (replacing ??= replace(message.launch).finally(() => process.exit(0)));
    names.update(message);
    (serving ??= listen()).then(
      () => send(socket, { op: 'updated' }),
      (error: unknown) => send(socket, { op: 'updated', failure: failureOf(error) }),
    );
  });
  send(socket, { op: 'hello', config, listen: listener.listen });
}

/**
 * Exits if the parent process is gone and no agent is connected. A connected agent is stopping its tasks, which may
 * need DNS.
 */
function exitIfAbandoned(): void {
  if (hasParentExited && !agent.isConnected) process.exit(0);
}

const [lockFile, socketFile] = [
  resolverFile(directory.meta, listener.kind, 'lock'),
  resolverFile(directory.meta, listener.kind, 'sock'),
];
process.umask(0o077);
// A successor takes the lock from its predecessor, which is still running.
if (process.connected) fs.rmSync(lockFile, { force: true });
acquireLock(lockFile, thisPlatform());
protectFromOomKiller();
raiseCpuPriority(process.pid);
fs.rmSync(socketFile, { force: true });
createServer(serveAgent).listen(socketFile, () => reportToPredecessor('started'));

const lifetime = new DetachedProcessLifetime(directory, thisPlatform());
setInterval(() => lifetime.review(agent.isConnected) === 'exit' && process.exit(0), LOOK_MS);
process.on('SIGHUP', () => {});
if (lifeline !== undefined)
  watchLifeline(lifeline, () => {
    hasParentExited = true;
    exitIfAbandoned();
  });
