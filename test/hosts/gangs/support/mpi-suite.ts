import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { eventually } from '../../../support/eventually.js';
import { EXAMPLES, GangSite } from './site.js';

describe('an MPI all-reduce over 4 ranks', () => {
  const site = GangSite.forSuite();

  it('gives the right sum, with each process in its own task and on both agents', async () => {
    const { jobs } = site.operator;
    // An agent has 4 GB, so each gets two ranks.
    await site.cli(`apply -f ${EXAMPLES}/allreduce.yaml --var mem=2G`);
    const { state, gang } = await jobs.wait('allreduce', await jobs.run('allreduce'));
    const { ranks } = gang!;
    assert.equal(state, 'succeeded', await site.cli('jobs logs allreduce'));
    assert.deepEqual(
      (await text(jobs.taskFiles(ranks[0]!).logs())).trim().split('\n'),
      ranks.map(({ taskId }, rank) => `process ${rank} of 4: sum 10, in task ${taskId}`),
    );
    assert.deepEqual(ranks.map(({ host }) => host).toSorted(), ['host1', 'host1', 'host2', 'host2']);
  });

  it('lets the processes of every rank save their state when the job is stopped', async () => {
    const { jobs, services } = site.operator;
    const program = "trap 'sleep 2; echo saved >> state; exit' TERM; echo up > state; sleep 600 & wait";
    const command = ['mpirun', 'sh', '-c', program];
    await services.apply([
      { kind: 'job', name: 'save', manual: true, count: 3, cpus: 0.1, gang: { mpi: true }, command },
    ]);
    const { gang } = await jobs.wait(
      'save',
      await jobs.run('save'),
      (run) => run.gang?.ranks.filter(({ state }) => state === 'running').length === 3,
    );
    const states = (): Promise<string[]> =>
      Promise.all(gang!.ranks.map((rank) => text(jobs.taskFiles(rank).download('state'))));
    await eventually(async () => (await states()).every((state) => state === 'up\n'), 120_000);
    await jobs.stop('save');
    await jobs.wait('save', 1);
    assert.deepEqual(
      await states(),
      Array.from({ length: 3 }, () => 'up\nsaved\n'),
    );
  });

  for (const network of [undefined, 'host'])
    it(`lets ${network ? 'all' : 'only root and its own ranks'} connect to its daemon in the ${network ?? 'default'} network`, async () => {
      const { jobs, services } = site.operator;
      const name = `open-${network ?? 'default'}`;
      const address = "$(echo $OMPI_MCA_orte_hnp_uri | sed -E 's|.*tcp://([^,:]*)[^:]*:([0-9]*).*|\\1/\\2|')";
      const command = ['mpirun', 'sh', '-c', `echo ${address} > daemon; exec sleep 600`];
      await services.apply([
        { kind: 'job', name, manual: true, count: 2, cpus: 0.1, gang: { mpi: true }, network, command },
      ]);
      const { gang } = await jobs.wait(
        name,
        await jobs.run(name),
        (run) => run.gang?.ranks[1]?.state === 'running',
      );
      const read = async () => (await text(jobs.taskFiles(gang!.ranks[1]!).download('daemon'))).trim();
      const probe = `(: </dev/tcp/${await eventually(async () => (await read()) || false, 120_000)}) 2>/dev/null && echo open || echo closed`;
      const seen: string[] = [];
      for (const host of site.agentHosts)
        for (const user of ['root', 'nobody'])
          seen.push(await host.sh(`setpriv --reuid=${user} bash -c '${probe}'`));
      for (const other of ['cluster', 'host']) {
        const stranger = `${name}-${other}`;
        await services.apply([
          {
            kind: 'job',
            name: stranger,
            manual: true,
            cpus: 0.1,
            network: other,
            command: ['bash', '-c', probe],
          },
        ]);
        await jobs.wait(stranger, await jobs.run(stranger));
        seen.push((await site.cli(`jobs logs ${stranger}`)).trim());
      }
      await jobs.stop(name);
      const others = network === 'host' ? 'open' : 'closed';
      assert.deepEqual(seen, ['open', others, 'open', others, others, others]);
    });

  it('also runs from the command line', async () => {
    const command = 'mpirun /usr/bin/python3 allreduce.py';
    const output = await site.cli(
      `run --gang --mpi --instances 4 --mem 256M --upload ${EXAMPLES} -- ${command}`,
    );
    assert.equal(output.match(/process \d of 4: sum 10,/g)?.length, 4, output);
  });
});
