import { TepuiError } from '../../../base/primitives/index.js';
import { parseContainerNetwork, type mesos } from '../../../protocol/wire/index.js';
import type { AgentTaskRecord } from '../../tasks/checkpoint/model.js';
import { givenHostAddress, localAddresses } from '../../common/host-address.js';
import type { Containers } from '../../tasks/isolation/containers.js';
import { infoOf } from '../../tasks/checkpoint/run-tasks.js';
import { executorProcess, taskProcess } from '../../tasks/processes/names.js';
import { runOfTask } from '../../common/types.js';

/** Where the agent reaches a port of a task. The addresses are tried in order. */
export interface TunnelEndpoint {
  readonly addresses: readonly string[];
  readonly port: number;
}

interface DeclaredPort {
  readonly name: string | undefined;
  /** The port that the task listens on. */
  readonly port: number;
  readonly hostPort: number;
}

/**
 * Returns the addresses and port to which `tepui port-forward` connects. `wanted` is the name or number of a TCP port
 * that the task declares. Throws UNKNOWN_CONTAINER if the task does not run, and INVALID_ARGUMENT without such a port.
 */
export function taskEndpoint(
  record: AgentTaskRecord | undefined,
  containers: Pick<Containers, 'get' | 'networks'>,
  wanted: string,
): TunnelEndpoint {
  if (record === undefined || record.terminal) throw notRunning();
  const { task } = record;
  const run = runOfTask(task);
  const names = [...(task.executor ? [] : [taskProcess(task)]), ...(run ? [executorProcess(run)] : [])];
  const own = names.map((name) => containers.get(name) ?? raise(notRunning()));
  const info = infoOf(task);
  const isInHostNetwork = own.every((one) => {
    const container = (one.executor ?? one.task)?.container;
    return container === undefined || parseContainerNetwork(container, 'container').kind === 'host';
  });
  if (isInHostNetwork)
    return { addresses: hostAddresses(info), port: choose(hostPorts(info, wanted), wanted, task.taskId) };
  const networks = own.flatMap((one) => containers.networks(one));
  const port = choose(containerPorts(info, networks), wanted, task.taskId);
  const addresses = networks.flatMap((one) => one.ip_addresses ?? []).flatMap((one) => one.ip_address ?? []);
  if (addresses.length === 0)
    throw new TepuiError('UNKNOWN_CONTAINER', `task ${task.taskId} has no address in a network`);
  return { addresses, port };
}

/**
 * Returns the ports of a task in the host's network. Only allocated ports count, since a framework may write any number
 * into `discovery`.
 */
function hostPorts(info: mesos.TaskInfo | undefined, wanted: string): DeclaredPort[] {
  const ranges = (info?.resources ?? []).flatMap((one) => (one.name === 'ports' && one.ranges?.range) || []);
  const named = discovered(info);
  const isNamed = (info?.discovery?.ports?.ports ?? []).some(({ number }) => number === Number(wanted));
  const unnamed = isNamed || !/^\d+$/.test(wanted) ? [] : [{ name: undefined, number: Number(wanted) }];
  return [...named, ...unnamed]
    .filter(({ number }) => ranges.some(({ begin, end }) => Number(begin) <= number && number <= Number(end)))
    .map(({ name, number }) => ({ name, port: number, hostPort: number }));
}

/**
 * Returns the ports of a task with its own network, where any port is the task's. `discovery` has the host's side of a
 * mapped port.
 */
function containerPorts(info: mesos.TaskInfo | undefined, networks: mesos.NetworkInfo[]): DeclaredPort[] {
  const mappings = networks.flatMap((one) => one.port_mappings ?? []).filter(isTcp);
  const named = discovered(info).map(({ name, number }) => ({
    name,
    port: mappings.find(({ host_port }) => host_port === number)?.container_port ?? number,
    hostPort: number,
  }));
  const unnamed = mappings
    .filter(({ host_port }) => !named.some(({ hostPort }) => hostPort === host_port))
    .map(({ container_port: port, host_port: hostPort }) => ({ name: undefined, port, hostPort }));
  return [...named, ...unnamed].filter(({ port }) => port >= 1 && port <= 65_535);
}

function discovered(info: mesos.TaskInfo | undefined): { name: string | undefined; number: number }[] {
  return (info?.discovery?.ports?.ports ?? []).filter(isTcp).map(({ name, number }) => ({ name, number }));
}

function isTcp({ protocol = 'tcp' }: { readonly protocol?: string }): boolean {
  return protocol.toLowerCase() !== 'udp';
}

function choose(declared: readonly DeclaredPort[], wanted: string, taskId: string): number {
  const found =
    declared.find(({ name, port }) => name === wanted || String(port) === wanted) ??
    declared.find(({ hostPort }) => String(hostPort) === wanted);
  if (found !== undefined) return found.port;
  const listed = declared.slice(0, 20).map(({ name, port }) => (name ? `${name} (${port})` : port));
  throw new TepuiError(
    'INVALID_ARGUMENT',
    `task ${taskId} declares no TCP port ${JSON.stringify(wanted.slice(0, 64))}; ` +
      (listed.length === 0 ? 'it has no named one: add it to `ports`' : `it has ${listed.join(', ')}`),
  );
}

function hostAddresses(info: mesos.TaskInfo | undefined): string[] {
  const given = givenHostAddress(info);
  return [
    ...new Set([
      '127.0.0.1',
      ...localAddresses().filter((address) => address === given || address === '::1'),
    ]),
  ];
}

function notRunning(): TepuiError {
  return new TepuiError('UNKNOWN_CONTAINER', 'the task is not running');
}

function raise(error: Error): never {
  throw error;
}
