// Pulls and starts of images in Tepui and in Docker, from a registry on loopback. Needs root on Debian.
import assert from 'node:assert/strict';
import path from 'node:path';
import { Command } from 'commander';
import { runInBox, raiseBoxCpuWeight } from '../../chaos/hosts/box.js';
import { CONTAINER_SETTINGS } from '../../lib/agent/common/container-settings.js';
import { imageSourceOf } from '../../lib/agent/images/store/source.js';
import { ImageStore } from '../../lib/agent/images/store/store.js';
import { table, wholeNumber } from '../../lib/interfaces/cli/index.js';
import { runTool } from '../../lib/base/tools/index.js';
import { parseContainerSpec } from '../../lib/protocol/wire/index.js';
import { DockerEngine, installDocker } from '../../test/compat/docker/engine.js';
import { BUSYBOX, makeLayer, pushLayers } from '../../test/hosts/root/image-store/layers.js';
import { ACCOUNT, REGISTRY, Registry } from '../../test/hosts/root/images/registry.js';
import { AgentRig } from '../../test/support/agent/agent-process.js';
import { launch } from '../../test/support/agent/launches.js';
import { ending, resources } from '../../test/support/agent/limited-tasks.js';
import { debianPackages } from '../../test/support/debian-packages.js';
import { quiet } from '../../test/support/quiet.js';
import { tempDirectory } from '../../test/support/temp-directory.js';
import { report } from '../support/report.js';
import { percentile } from '../support/statistics.js';

interface System {
  readonly name: 'tepui' | 'docker';
  readonly directory: string;
  pull(image: string): Promise<unknown>;
  /** Resolves with the time at which the container's program began. */
  start(image: string): Promise<number>;
  clear(): Promise<unknown>;
}

const STARTS_PER_ROUND = 5;
const [FIRST, SECOND] = [`${REGISTRY}/first:1`, `${REGISTRY}/second:1`];
/** The kernel stamps a new file with the time. */
const PRINT_TIME = ': > /now; busybox stat -c %y /now';
const settings = { ...CONTAINER_SETTINGS, registries: [{ host: REGISTRY, insecure: true, ...ACCOUNT }] };
const samples: Record<string, Record<System['name'], number[]>> = {};

const { rounds, json } = new Command('npm run bench -- images')
  .option('--rounds <n>', 'pulls of each image', (text) => wholeNumber('--rounds', text, 1), 3)
  .option('--json', 'print JSON')
  .parse()
  .opts<{ rounds: number; json?: boolean }>();

function tepui(directory: string, rig: AgentRig): System {
  const store = new ImageStore(directory, settings, quiet);
  const container = (image: string) => ({ type: 'DOCKER', docker: { image } }) as const;
  const { signal } = new AbortController();
  let starts = 0;
  store.recover([]);
  return {
    name: 'tepui',
    directory,
    pull: (image) =>
      store.acquire('pull', imageSourceOf(parseContainerSpec(container(image)), settings), true, signal),
    async start(image) {
      const id = `t${++starts}`;
      const task = {
        container: container(image),
        command: { value: PRINT_TIME },
        resources: resources('cpus:1;mem:64'),
      };
      const { state, message } = await ending(rig, launch(rig.master, id, { task }));
      assert.equal(state, 'FINISHED', message);
      return Date.parse(rig.read(id, 'stdout'));
    },
    async clear() {
      store.release('pull');
      while (await store.reclaim());
    },
  };
}

function docker(directory: string, engine: DockerEngine): System {
  const run = ['run', '--rm', '--network=host', '--memory=64m'];
  return {
    name: 'docker',
    directory,
    pull: (image) => engine.docker('pull', image),
    start: async (image) => Date.parse(await engine.docker(...run, image, 'sh', '-c', PRINT_TIME)),
    clear: () => engine.docker('rmi', FIRST, SECOND),
  };
}

/** Five layers of 1,000 files and 100 MB each, which gzip halves. The second image adds two bytes. */
async function pushImages(): Promise<void> {
  const files = 'head -c 50M /dev/urandom | basenc --base16 -w0 | split -b 104858 -a3 -';
  const base = [makeLayer(BUSYBOX), ...[1, 2, 3, 4, 5].map((i) => makeLayer(`${files} ${i}`))];
  await pushLayers('first', base);
  await pushLayers('second', [...base, makeLayer('echo 2 > version')]);
}

async function measureRound(system: System): Promise<void> {
  const note = (what: string, value: number): void =>
    void (samples[what] ??= { tepui: [], docker: [] })[system.name].push(value);
  for (const [what, image] of Object.entries({
    'pull of 500 MB, ms': FIRST,
    'pull of one new layer, ms': SECOND,
  })) {
    const startMs = performance.now();
    await system.pull(image);
    note(what, performance.now() - startMs);
    await runTool('sync', ['-f', system.directory]);
  }
  note(
    'disk for both images, KB',
    Number.parseInt(String(await runTool('du', ['-skx', system.directory])), 10),
  );
  await system.start(SECOND);
  for (let i = 0; i < STARTS_PER_ROUND; i++) {
    const startMs = Date.now();
    note('start of a cached image, ms', (await system.start(SECOND)) - startMs);
  }
  await system.clear();
}

async function measure(directory: string): Promise<void> {
  const at = (name: string): string => path.join(directory, name);
  const [registry, engine] = [new Registry(at('registry')), new DockerEngine(at('engine'))];
  const rig = new AgentRig({ env: { CONTAINERS: JSON.stringify(settings) }, isolation: { enforce: true } });
  try {
    await registry.start();
    await pushImages();
    await Promise.all([engine.start(), rig.start()]);
    const systems = [tepui(at('cache'), rig), docker(at('engine/docker'), engine)];
    for (let i = 0; i < rounds; i++) for (const system of systems) await measureRound(system);
  } finally {
    await Promise.all([engine.stop(), rig.stop()]);
    registry.stop();
  }
}

if (process.env['IN_BOX'] === '1') {
  raiseBoxCpuWeight();
  const directory = tempDirectory();
  await measure(directory.path).finally(() => directory.remove());
  const rows = Object.entries(samples).map(([what, values]) => {
    const [ours, theirs] = [percentile(values.tepui, 50), percentile(values.docker, 50)];
    return [what, ours.toFixed(0), theirs.toFixed(0), (ours / theirs).toFixed(2)];
  });
  const columns = ['MEDIAN', 'TEPUI', 'DOCKER', 'RATIO'].map((title) => ({ title }));
  report([table(columns, rows).trimEnd()], { samples }, json === true);
} else {
  debianPackages('skopeo', 'umoci', 'docker-registry', 'busybox-static');
  process.exitCode = (await runInBox(process.argv, installDocker())) ?? 1;
}
