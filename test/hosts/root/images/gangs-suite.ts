import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { stringify } from 'yaml';
import { Operator } from '../../../../lib/client/index.js';
import type { JobInput } from '../../../../lib/workloads/spec/index.js';
import { runTool } from '../../../compat/frameworks/install.js';
import { eventually } from '../../../support/eventually.js';
import { LoneMaster } from '../../../support/lone-master.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { TepuiProcess } from '../../../support/tepui-process.js';
import { ACCOUNT, REGISTRY, Registry } from './registry.js';

const ALL_REDUCE = `
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
int main() {
  int rank, sum;
  MPI_Init(NULL, NULL);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Allreduce(&rank, &sum, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
  int home = strcmp(getcwd(NULL, 0), getenv("MESOS_SANDBOX")) == 0;
  printf("%d in task %s%s: %d\\n", rank, getenv("RANK"), home ? "" : " but elsewhere", sum);
  return MPI_Finalize();
}`;

/** Gives the box a /dev of its own, in which each file of NVIDIA's is another /dev/zero. */
const STAND_INS = `
mkdir -p /run/dev/pts && cd /run/dev && mkdir -m 1777 shm && chmod 755 .
for name in null zero full random urandom tty ptmx fd stdin stdout stderr; do cp -a /dev/$name .; done
for name in nvidia0 nvidia1 nvidiactl; do cp -a zero $name; done
mount --bind /dev/pts pts
mount --rbind /run/dev /dev`;

/** This cluster has no cluster network. */
const MPI = { gang: { mpi: true }, network: 'host' };

describe('gangs on two agents of one host', () => {
  const scratch = tempDirectory();
  const at = (name: string): string => path.join(scratch.path, name);
  const registry = new Registry(at('registry'));
  const agents: TepuiProcess[] = [];
  let master: LoneMaster;
  let operator: Operator;
  let image: string;

  /** The sorted lines that its ranks print. */
  async function output(name: string, job: Partial<JobInput>): Promise<string[]> {
    await operator.services.apply([{ kind: 'job', name, cpus: 0.5, mem: 256, ...job }]);
    const { state, gang } = await operator.jobs.wait(name, 0);
    const read = (stderr: boolean): Promise<string[]> =>
      Promise.all(
        gang!.ranks.map((rank) => text(operator.jobs.taskFiles(rank).logs({ stderr })).catch(String)),
      );
    assert.equal(
      state,
      'succeeded',
      `${gang!.message}\n${state === 'succeeded' ? '' : (await read(true)).join('')}`,
    );
    return (await read(false)).join('').trim().split('\n').sort();
  }

  before(async () => {
    fs.chmodSync(scratch.path, 0o755);
    // Open MPI uses no loopback address between what it takes for two hosts.
    for (const line of [
      'link add v0 type veth peer name v1',
      'addr add 10.9.9.1/24 dev v0',
      'link set v0 up',
      'link set v1 up',
    ])
      runTool('ip', line.split(' '));
    fs.writeFileSync(at('sum.c'), ALL_REDUCE);
    runTool('mpicc.openmpi', ['-o', at('sum'), at('sum.c')]);
    fs.chmodSync(at('sum'), 0o755);
    runTool('sh', ['-ec', STAND_INS]);
    await registry.start();
    image = registry.push('plain');
    master = await LoneMaster.in(scratch.path);
    await master.start();
    operator = new Operator({ addresses: [master.address], timeoutMs: 120_000 });
    for (const [i, id] of ['a1', 'a2'].entries()) {
      const config = {
        id,
        dataDir: at(id),
        masters: [master.address],
        listen: { http: `127.0.0.1:${5151 + i}` },
        resources: { cpus: 2, mem: 2048, ports: `[${31_000 + 100 * i}-${31_099 + 100 * i}]` },
        isolation: {
          enforce: true,
          devices: i === 0 ? { gpus: ['/dev/nvidia0', '/dev/nvidia1'] } : {},
        },
        containers: { registries: [{ host: REGISTRY, insecure: true, ...ACCOUNT }] },
      };
      fs.writeFileSync(at(`${id}.yaml`), stringify(config));
      agents.push(new TepuiProcess(['agent', '--config', at(`${id}.yaml`)]));
    }
    await eventually(
      async () => (await operator.agents()).items.length === 2,
      120_000,
      'both agents register',
    );
  });

  after(async () => {
    operator.close();
    for (const { child } of agents) child.kill('SIGKILL');
    await master.end();
    registry.stop();
    scratch.remove();
  });

  it('run an all-reduce with a bare mpirun, each slot in its own task', async () => {
    const uris = [{ uri: at('sum'), executable: true }];
    const job = { ...MPI, command: 'mpirun.openmpi ./sum', uris, user: 'nobody' };
    const lines = (tasks: number[]): string[] => tasks.map((task, rank) => `${rank} in task ${task}: 6`);
    assert.deepEqual(await output('four', { ...job, count: 4, cpus: 1 }), lines([0, 1, 2, 3]));
    assert.deepEqual(await output('two', { ...job, count: 2, cpus: 2 }), lines([0, 0, 1, 1]));
  });

  it('launch inside an image without Node or a C library, as its user', async () => {
    const inside = 'echo $RANK $(id -u) $(cat /www/index.html)';
    const command = `$TEPUI_MPI_LAUNCHER rank1 '${inside}'`;
    const job = { count: 2, ...MPI, image, imageUser: 'app', command, readOnlyRoot: true };
    assert.deepEqual(await output('inside', job), ['1 1234 hello']);
  });

  it('run one build of a tag, although their agents have cached different ones', async () => {
    const push = (build: string): string => registry.push('moving', '--config.env', `BUILD=${build}`);
    const job = { gang: true, image: push('old'), cpus: 2, command: 'echo $BUILD' };
    assert.deepEqual(await output('cached', { ...job, count: 1 }), ['old']);
    push('new');
    const builds = await output('moved', { ...job, count: 2 });
    assert.deepEqual(builds, [builds[0], builds[0]]);
    const { pinnedImages } = await operator.jobs.wait('moved', 0);
    assert.match(pinnedImages.join(), /moving:1@sha256:/);
    const next = await operator.jobs.wait('moved', await operator.jobs.run('moved'));
    assert.deepEqual([next.state, next.pinnedImages], ['succeeded', pinnedImages]);
    assert.deepEqual(await output('asked', { ...job, count: 2, pull: 'always' }), ['new', 'new']);
  });

  it('keep the credential from a task of another user', async () => {
    const read = (user: string): string =>
      `setpriv --reuid=${user} cat "$file" > /dev/null 2>&1; echo ${user} $?`;
    const command = `file=$(grep -o "/run/tepui-secrets-[^' ]*" $TEPUI_MPI_LAUNCHER); ${read('root')}; ${read('nobody')}`;
    assert.deepEqual(await output('users', { count: 1, ...MPI, command }), ['nobody 1', 'root 0']);
  });

  for (const inImage of [false, true]) {
    it(`give each rank its own GPU as number 0, ${inImage ? 'in' : 'without'} an image`, async () => {
      const opens =
        'for name in nvidia0 nvidia1 nvidiactl; do head -c 1 /dev/$name > /dev/null && echo $name; done';
      const job = { count: 2, gang: true, gpus: 1, command: `echo $CUDA_VISIBLE_DEVICES $(${opens})` };
      assert.deepEqual(
        await output(inImage ? 'image-gpus' : 'host-gpus', { ...job, ...(inImage && { image }) }),
        ['0 nvidia0 nvidiactl', '0 nvidia1 nvidiactl'],
      );
    });
  }
});
