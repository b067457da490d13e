import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { fileURLToPath } from 'node:url';
import { leaseRange } from '../../../../chaos/cluster/ports.js';
import { chooseNetwork } from '../../../../lib/programs/dev/network.js';
import { configFiles, makePlan } from '../../../../lib/programs/dev/plan.js';
import { eventually } from '../../../support/eventually.js';
import { TepuiProcess } from '../../../support/tepui-process.js';

const MAIN = fileURLToPath(new URL('./ports-main.js', import.meta.url));

interface Taken {
  readonly ports: readonly number[];
  readonly range: number;
  readonly offset: number;
}

const between = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

/** What `tepui dev` with three masters and two agents configures at this offset. */
function devPorts(portOffset: number): number[] {
  const flags = { sample: false, respawn: false, json: true, fresh: false };
  const plan = makePlan({ dir: '/dev', masters: 3, agents: 2, portOffset, ...flags });
  const text = JSON.stringify([...configFiles(plan).values()]);
  const listeners = [...text.matchAll(/127\.0\.0\.1:([1-9]\d*)/g)].map(([, port]) => Number(port));
  const tasks = [...text.matchAll(/"(\d+)-(\d+)"/g)].flatMap(([, from, to]) => between(+from!, +to!));
  return [...new Set(listeners), ...tasks, chooseNetwork(portOffset).port];
}

const allPorts = ({ ports, range, offset }: Taken): number[] => [
  ...ports,
  ...between(range, range + 149),
  ...devPorts(offset),
];

describe('the port allocator', () => {
  const children: TepuiProcess[] = [];
  const killAll = () => Promise.all(children.splice(0).map((child) => child.end('SIGKILL')));
  afterEach(killAll);

  async function takeInNewProcess(): Promise<Taken> {
    const child = new TepuiProcess([], { program: MAIN });
    children.push(child);
    await eventually(() => child.hasEnded || child.stdout.endsWith('\n'), 120_000);
    assert.ok(!child.hasEnded, child.stderr);
    return JSON.parse(child.stdout) as Taken;
  }

  it('gives processes that start together different ports, all of which fetch accepts and none of which is ephemeral', async () => {
    const ports = (await Promise.all([1, 2, 3].map(takeInNewProcess))).flatMap(allPorts);
    assert.equal(ports.length, 3 * (3 + 150 + 15 + 1000 + 1));
    assert.equal(new Set(ports).size, ports.length);
    assert.ok(ports.every((port) => port > 10_080 && port < 31_000));
  });

  it('skips a port on which a killed process left a listener', async () => {
    const left = (await takeInNewProcess()).ports[0]!;
    const listener = createServer().listen(left, '127.0.0.1');
    try {
      await once(listener, 'listening');
      await killAll();
      assert.ok(!allPorts(await takeInNewProcess()).includes(left));
    } finally {
      listener.close();
    }
  });

  it('gives released ports out again', async () => {
    const starts: number[] = [];
    while (new Set(starts).size === starts.length) {
      const lease = await leaseRange(1);
      starts.push(lease.start);
      lease.release();
    }
    assert.ok(starts.indexOf(starts.at(-1)!) < starts.length - 1);
  });
});
