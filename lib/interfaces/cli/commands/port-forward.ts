import { isIP } from 'node:net';
import type { Command } from 'commander';
import { TepuiError } from '../../../base/primitives/index.js';
import type { ForwardOptions, Operator, PortForward } from '../../../client/index.js';
import { addClientFlags, type Context, type CommandRunner } from '../context.js';
import { FRAMEWORK_FLAG, findServiceOrTask, type TaskFlags } from '../find-task.js';
import { printable } from '../table.js';
import { untilInterrupted, withOperator } from './with-operator.js';

interface ForwardFlags extends TaskFlags {
  readonly address?: string;
  readonly localUsers?: string;
}

type Ports = Pick<ForwardOptions, 'port' | 'localPort'>;

/** An error that repeats is printed again after this long. */
const QUIET_MS = 5000;

export function addPortForward(program: Command, run: CommandRunner): void {
  addClientFlags(
    program
      .command('port-forward')
      .description('Forward local TCP ports to a ready instance or a task, through the masters'),
  )
    .argument('<name>', 'a service, or the id or name of a task')
    .argument(
      '<[local:]port...>',
      'the name or number of a port that it declares; :port takes any free local port',
    )
    .option(...FRAMEWORK_FLAG)
    .option('--address <ip>', 'the local address to listen on (default: 127.0.0.1)')
    .option('--local-users <users>', 'further Unix users who may connect, separated by commas, or * for all')
    .action((name: string, ports: string[], flags: ForwardFlags) =>
      run(flags, (context) => portForward(context, name, ports.map(parsePorts))),
    );
}

function portForward(context: Context<ForwardFlags>, name: string, all: readonly Ports[]): Promise<number> {
  const { address: localAddress = '127.0.0.1' } = context.flags;
  if (isIP(localAddress) === 0)
    throw new TepuiError(
      'USAGE',
      `--address must be an IP address of this host, or 0.0.0.0, not "${localAddress}"`,
    );
  const isLoopback = /^(127\.|::1$)/.test(localAddress);
  const { localUsers } = context.flags;
  if (!isLoopback && localUsers !== undefined)
    throw new TepuiError('USAGE', '--local-users works only on loopback; leave it or --address out');
  const users =
    localUsers === undefined ? {} : { localUsers: localUsers.split(',').map((user) => user.trim()) };
  return withOperator(context, async (operator) => {
    const forwards: PortForward[] = [];
    try {
      return await untilInterrupted(context, async (signal) => {
        const found = await findServiceOrTask(operator, name, context.flags);
        const to =
          'instances' in found
            ? { service: found.name }
            : { frameworkId: found.frameworkId, taskId: found.id };
        for (const ports of all) {
          const forward = await start(context, operator, { to, localAddress, ...users, ...ports });
          if (signal.aborted) await forward.close();
          else forwards.push(forward);
        }
        for (const [i, forward] of forwards.entries()) announce(context, forward, all[i]!);
        if (!isLoopback)
          context.io.err(`warning: whoever can connect to ${localAddress} reaches ${name} without a token\n`);
        return new Promise<never>(() => {});
      });
    } finally {
      await Promise.all(forwards.map((forward) => forward.close()));
    }
  });
}

function start({ io }: Context, operator: Operator, options: ForwardOptions): Promise<PortForward> {
  let last = { message: '', atMs: 0 };
  return operator.portForward({
    ...options,
    onMoved: (taskId) => io.err(`tepui: port ${options.port} now leads to ${printable(taskId)}\n`),
    onError: ({ message }) => {
      if (message === last.message && performance.now() - last.atMs < QUIET_MS) return;
      last = { message, atMs: performance.now() };
      io.err(`tepui: a connection to port ${options.port} failed: ${printable(message)}\n`);
    },
  });
}

function announce(context: Context, { local, taskId }: PortForward, { port }: Ports): void {
  const host = isIP(local.address) === 6 ? `[${local.address}]` : local.address;
  context.print(
    { localAddress: local.address, localPort: local.port, task: taskId, port },
    () => `Forwarding ${host}:${local.port} to port ${port} of ${printable(taskId)}\n`,
  );
}

/** A number alone is also the local port, and a name alone gets any free one. */
function parsePorts(text: string): Ports {
  const [, local, port] = /^(?:(\d*):)?([\w.-]+)$/.exec(text) ?? [];
  const number = /^\d+$/.test(port ?? '') ? Number(port) : undefined;
  const localPort = Number(local ?? number ?? 0);
  if (port !== undefined && localPort <= 65_535 && number !== 0 && (number ?? 0) <= 65_535)
    return { port: String(number ?? port), localPort };
  throw new TepuiError(
    'USAGE',
    `"${text}" is not a port: write 8080:http, 8080:80, http or 80, with numbers up to 65535`,
  );
}
