import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { ChaosReport } from '../../../chaos/report/report.js';
import { ROOT } from '../../unit/docs/pages.js';
import { debianPackages } from '../../support/debian-packages.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { blocksOf } from '../../support/document.js';
import { Program } from '../../support/program.js';
import { tempDirectory } from '../../support/temp-directory.js';

function shellLines(page: string): string[] {
  return blocksOf(page)
    .filter(({ language }) => language === 'sh')
    .flatMap(({ text }) =>
      text
        .replaceAll(/\\\n +/g, '')
        .trim()
        .split('\n'),
    )
    .map((line) => line.replace(/ +#.*/, ''));
}

describe("the README's commands", function () {
  this.timeout(300_000);
  const lines = shellLines('README.md');
  const starting = (start: string): string[] => lines.filter((line) => line.startsWith(start));
  let work: ReturnType<typeof tempDirectory>;

  before(() => {
    debianPackages('curl', 'python3');
    work = tempDirectory();
  });

  after(() => work.remove());

  async function run(commands: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
    const program = new Program('sh', ['-ec', commands.join('\n')], { cwd: ROOT, env });
    assert.equal(await program.exited, 0, program.tail);
    return program.stdout;
  }

  it('are run here or by CI', () => {
    assert.deepEqual(
      lines.filter((line) => !/^(?:curl|bin\/tepui (?:apply|zk|chaos|lock)) /.test(line)),
      ['npm install && npm start', 'npm test'],
    );
  });

  const chaosCommand = (): string => starting('bin/tepui chaos')[0]!.replace('.tepui/report', work.path);

  it('kill the leader and the program before the last task, and find the right answer from 25 tasks', async () => {
    await run([chaosCommand()]);
    assert.ok(existsSync(path.join(work.path, 'index.html')));
    const { faults, program } = JSON.parse(
      readFileSync(path.join(work.path, 'result.json'), 'utf8'),
    ) as ChaosReport;
    const launches = program!.timeline.filter(
      ({ kind, source }) => kind === 'launch' && source === 'masters',
    );
    assert.equal(launches.length, 25, JSON.stringify(launches));
    const earlier = faults.filter(({ healedMs }) => healedMs < launches.at(-1)!.atMs).map(({ kind }) => kind);
    assert.deepEqual(new Set(earlier), new Set(['kill-leader', 'kill-framework']));
  });

  it('fail if the program skips the last task', async () => {
    const faulty = readFileSync('examples/frameworks/primes.mjs', 'utf8')
      .replace('<= 1_000_000', '< 1_000_000')
      .replace('${import.meta.dirname}', 'examples/frameworks');
    const command = chaosCommand().replace(/node \S+primes\.mjs/, 'node --input-type=module -e "$$FAULTY"');
    const program = new Program('sh', ['-c', command], { cwd: ROOT, env: { FAULTY: faulty } });
    assert.equal(await program.exited, 1, program.tail);
    assert.match(program.stdout, /the check failed|check.*exit/i);
  });

  describe('on a local cluster', () => {
    let cluster: DevCluster;

    before(async () => {
      cluster = await DevCluster.start({ agents: 2 });
    });

    after(() => cluster.stop());

    const runThere = (commands: readonly string[]): Promise<string> =>
      run(
        commands.map((line) =>
          line
            .replace(/127\.0\.0\.1:5060\S*/, cluster.grpcAddresses.join(','))
            .replace('127.0.0.1:5050', cluster.master('m1').http!),
        ),
        { ...cluster.env, TEPUI_ZK_SERVERS: cluster.zooKeeper, TEPUI_TIMEOUT: '60s', no_proxy: '127.0.0.1' },
      );

    it('deploy the service', async () => {
      await runThere(starting('bin/tepui apply'));
      assert.match(await runThere(['bin/tepui services']), /^files .*\b2\/2\b/m);
    });

    for (const line of shellLines('examples/frameworks/README.md'))
      it(`finish three tasks with ${line}`, async () => {
        assert.equal((await runThere([line])).match(/TASK_FINISHED/g)?.length, 3);
      });

    it('run a command under a lock', async () => {
      assert.match(await runThere(starting('bin/tepui lock')), /\d\d:\d\d:\d\d/);
    });

    it("reach Mesos's and ZooKeeper's APIs", async () => {
      assert.equal((JSON.parse(await runThere(starting('curl'))) as { slaves: [] }).slaves.length, 2);
      assert.match(await runThere(starting('bin/tepui zk')), /^zookeeper$/m);
    });
  });
});
