/** `tepui chaos cluster`: the test kit for other languages, with one line of JSON for each request and each reply. */
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { z } from 'zod';
import { PLAIN_ISSUES } from '../lib/base/documents/index.js';
import { TepuiError, UNITS } from '../lib/base/primitives/index.js';
import { EXIT, errorJson, type CliIo } from '../lib/interfaces/cli/index.js';
import type { ChaosFlags } from '../lib/programs/main/chaos-commands.js';
import { numberFlag } from './number-flag.js';
import { TestCluster, type TestEndpoints } from './test-kit.js';

const [master, agent, replica] = [z.string(), z.string(), z.string()];

const REQUEST = z.discriminatedUnion('do', [
  z.strictObject({ do: z.literal(['leader', 'killLeader', 'pauseLeader', 'isolateLeader', 'heal']) }),
  z.strictObject({ do: z.literal(['killMaster', 'pauseMaster']), master }),
  z.strictObject({ do: z.literal(['killAgent', 'pauseAgent']), agent }),
  z.strictObject({ do: z.literal('loseAgent'), agent: agent.optional() }),
  z.strictObject({ do: z.literal(['expireSession', 'silenceConnections', 'isolateFramework']), replica }),
  z.strictObject({ do: z.literal('pauseFramework'), replica, pid: z.number() }),
  z.strictObject({
    do: z.literal(['dropReply', 'dropRequest']),
    replica,
    request: z.enum(['launch', 'write']),
  }),
]);

type KitRequest = z.infer<typeof REQUEST>;

/** Runs a test cluster until standard input ends or a signal arrives. */
export async function serveTestCluster(flags: ChaosFlags, io: CliIo): Promise<number> {
  const options = {
    masters: numberFlag('--masters', flags.masters, 1, 5) ?? 3,
    agents: numberFlag('--agents', flags.agents, 0, 8) ?? 1,
    replicas: numberFlag('--replicas', flags.replicas, 0, 5) ?? 1,
    auth: flags.auth === true,
  };
  const agentTimeoutMs = numberFlag('--agent-timeout', flags.agentTimeout, 1000, 30_000, UNITS.milliseconds);
  const input = io.openInput({ raw: false, onResize: () => {} });
  const lines = createInterface({ input: Readable.from(input.data).on('error', () => {}) });
  // The iterator is made at once, because it keeps the lines and the end that arrive while the cluster starts.
  const requests = lines[Symbol.asyncIterator]();
  const stopListening = io.onInterrupt(() => lines.close());
  try {
    const cluster = await TestCluster.start({ ...options, ...(agentTimeoutMs && { agentTimeoutMs }) });
    const faults = new HeldFaults(cluster);
    try {
      io.out(`${JSON.stringify(greeting(cluster, options.replicas))}\n`);
      for await (const line of requests) io.out(`${await faults.answer(line)}\n`);
    } finally {
      await faults.heal().catch(() => undefined);
      await cluster.stop();
    }
    return EXIT.done;
  } finally {
    stopListening();
    lines.close();
    input.close();
  }
}

function greeting(cluster: TestCluster, replicas: number): object {
  const { token = null, directory } = cluster;
  const describe = ({ addresses, http, zookeeper, mesosMaster }: TestEndpoints): object => {
    const env = { TEPUI_MASTERS: addresses.join(','), ...(token !== null && { TEPUI_TOKEN: token }) };
    return { env, addresses, http, zookeeper, mesosMaster };
  };
  const names = Array.from({ length: replicas }, (_, i) => `r${i + 1}`);
  return {
    ...describe(cluster),
    token,
    directory,
    replicas: Object.fromEntries(names.map((name) => [name, describe(cluster.replica(name))])),
  };
}

/** Performs requests. A fault that takes a duration in the test kit lasts here until the request `heal`. */
class HeldFaults {
  private readonly cluster: TestCluster;
  private held: { readonly release: () => void; readonly healed: Promise<unknown> } | null = null;

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  async answer(line: string): Promise<string> {
    try {
      return JSON.stringify((await this.perform(parseRequest(line))) ?? {});
    } catch (error) {
      return errorJson(error);
    }
  }

  async heal(): Promise<void> {
    const { held } = this;
    this.held = null;
    held?.release();
    await held?.healed;
  }

  private async perform(request: KitRequest): Promise<object | void> {
    const { cluster } = this;
    if (request.do === 'heal') return this.heal();
    if (request.do === 'leader') return { master: await cluster.leader() };
    if (this.held !== null)
      throw new TepuiError('INVALID_ARGUMENT', 'another fault is still in force; send {"do":"heal"} first');
    switch (request.do) {
      case 'killLeader':
        return { master: await cluster.killLeader() };
      case 'loseAgent':
        return { tasks: await cluster.loseAgent(request.agent) };
      case 'expireSession':
      case 'silenceConnections':
        return cluster[request.do](request.replica);
      case 'pauseLeader':
      case 'isolateLeader': {
        const [method, leader] = [request.do, await cluster.leader()];
        await this.hold((during) => cluster[method](during));
        return { master: leader };
      }
      case 'killMaster':
      case 'pauseMaster':
        return this.hold((during) => cluster[request.do](request.master, during));
      case 'killAgent':
      case 'pauseAgent':
        return this.hold((during) => cluster[request.do](request.agent, during));
      case 'isolateFramework':
        return this.hold((during) => cluster.isolateFramework(request.replica, during));
      case 'pauseFramework':
        return this.hold((during) => cluster.pauseFramework(request.replica, request, during));
      case 'dropReply':
      case 'dropRequest':
        return this.hold((act) => cluster[request.do](request.replica, request.request, act));
    }
  }

  /** Resolves once the fault is in force, which is when the test kit calls `during`. */
  private hold(inject: (during: () => Promise<void>) => Promise<unknown>): Promise<void> {
    return new Promise((inForce, refused) => {
      const during = (): Promise<void> =>
        new Promise((release) => {
          this.held = { release, healed };
          inForce();
        });
      const healed = Promise.resolve(during).then(inject);
      healed.catch(refused);
    });
  }
}

function parseRequest(line: string): KitRequest {
  let problem = 'it is not JSON';
  try {
    const parsed = REQUEST.safeParse(JSON.parse(line), PLAIN_ISSUES);
    if (parsed.success) return parsed.data;
    const [issue] = parsed.error.issues;
    problem = [...issue!.path, issue!.message].join(': ');
  } catch {
    // The default problem applies.
  }
  const verbs = REQUEST.options.flatMap(({ shape }) => [...shape.do.values]).join(', ');
  throw new TepuiError(
    'INVALID_ARGUMENT',
    `invalid request (${problem}). Send a line such as {"do":"pauseMaster","master":"m2"}, where "do" is one of ${verbs}`,
  );
}
