// Tags: slow, ci
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import type { SpecUpload } from '../../../lib/client/index.js';
import { uploadsService } from '../../../lib/protocol/wire/index.js';
import { formatSpec, parseText } from '../../../lib/workloads/spec-files/text/index.js';
import { DevCluster } from '../../support/dev-cluster.js';
import { tempDirectory } from '../../support/temp-directory.js';

const SPEC = `name: web
upload: app
command: echo changed >> own; exec sleep 1000
instances: 2
update: { stableFor: 0.2 }
drainDelay: 0
`;
const NO_VERDICT = { refusal: '', warnings: [] };

describe('the key upload of services and jobs', function () {
  this.timeout(120_000);
  const directory = tempDirectory();
  const at = (name: string): string => path.join(directory.path, name);
  let cluster: DevCluster;

  async function tepui(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await cluster.runCli(args, { env: { TEPUI_TIMEOUT: '60' } });
    assert.equal(code, 0, stdout + stderr);
    return stdout + stderr;
  }

  /** What the command prints in the working directory of each instance. */
  async function inInstances(...command: string[]): Promise<string[]> {
    const instances = await cluster.waitFor('the rollout', async () => {
      const { instances, deployment } = await cluster.operator.services.get('web');
      return deployment?.finishedMs !== 0 && instances.length === 2 && instances;
    });
    return Promise.all(instances.map(({ taskIds }) => tepui('exec', taskIds[0]!, '--', ...command)));
  }

  const stored = () => cluster.operator.services.get('web');

  before(async () => {
    cluster = await DevCluster.start({ masters: 1, agents: 1 });
    fs.mkdirSync(at('specs/app'), { recursive: true });
    fs.writeFileSync(at('specs/web.yaml'), SPEC);
    fs.writeFileSync(at('specs/app/version'), 'one\n');
    fs.writeFileSync(at('specs/app/package.json'), '{"type": "module"}');
    fs.writeFileSync(at('specs/app/.env'), 'KEY=1');
  });

  after(async () => {
    await cluster.stop();
    directory.remove();
  });

  it('sends nothing in a dry run, or for specs that the masters refuse', async () => {
    const { services } = cluster.operator;
    const sent: SpecUpload[] = [];
    const options = { uploadFrom: at('specs'), onUpload: (one: SpecUpload) => void sent.push(one) };
    const spec = { name: 'web', command: 'true', upload: 'app' };
    const { changes } = await services.apply([spec], { ...options, dryRun: true });
    await assert.rejects(services.apply([{ ...spec, dependsOn: ['job:absent'] }], options), /no job absent/);
    assert.deepEqual(sent, []);
    await assert.rejects(
      services.apply([changes[0]!.after!]),
      /web: upload: the masters have no complete upload/,
    );
  });

  it("starts each instance in its own copy, found from the spec's file", async () => {
    assert.match(await tepui('apply', '-f', at('specs')), /uploading 2 files[^]*skipped by default: \.env/);
    assert.deepEqual(await inInstances('cat', 'version', 'own'), ['one\nchanged\n', 'one\nchanged\n']);
  });

  it('changes nothing while the content stays the same', async () => {
    fs.utimesSync(at('specs/app/version'), 1, 1);
    assert.doesNotMatch(await tepui('apply', '-f', at('specs/web.yaml')), /uploading/);
    await tepui('diff', '-f', at('specs/web.yaml'));
    assert.equal((await stored()).version, 1);
  });

  it('deploys changed content as a new version, and a rollback has the old files', async () => {
    fs.writeFileSync(at('specs/app/version'), 'two\n');
    await tepui('apply', '-f', at('specs/web.yaml'));
    assert.deepEqual(await inInstances('cat', 'version'), ['two\n', 'two\n']);
    await tepui('rollout', 'undo', 'web', '--to', '1');
    assert.deepEqual(await inInstances('cat', 'version'), ['one\n', 'one\n']);
  });

  it('lets an editor keep an upload, and refuses a path from one', async () => {
    const { services } = cluster.operator;
    const text = formatSpec((await stored()).spec!);
    const { specs } = parseText(`${text}description: edited\n`, NO_VERDICT);
    assert.equal((await services.apply(specs)).changes[0]!.restarts, false);
    const [problem] = parseText(SPEC, NO_VERDICT).problems;
    assert.equal(problem?.line, 2);
    assert.match(problem.message, /^upload: names a local directory.*`tepui apply`/);
    await assert.rejects(services.apply([{ name: 'raw', command: 'true', upload: at('specs/app') }]), {
      code: 'INVALID_ARGUMENT',
      message: /service raw: upload: names a local directory/,
    });
  });

  it('runs a one-off job again only for changed content', async () => {
    const { services, jobs } = cluster.operator;
    const job = { kind: 'job', name: 'once', command: 'grep two version', upload: 'app' } as const;
    const runs = async () => (await services.apply([job], { uploadFrom: at('specs') })).changes[0]!.runs;
    await runs();
    await cluster.waitFor('the run', async () => (await jobs.history('once'))[0]?.state === 'succeeded');
    assert.equal(await runs(), false);
    fs.writeFileSync(at('specs/app/more'), '');
    assert.equal(await runs(), true);
  });

  it('takes no other bytes under the id that a spec names', async () => {
    const { deleteUpload, writeUpload } = uploadsService.methods;
    const id = (await cluster.operator.jobs.get('once')).spec!.upload!;
    await cluster.operator.invoke(deleteUpload, { id });
    await assert.rejects(
      cluster.operator.invoke(writeUpload, { id, size: 1, offset: 0, data: Buffer.of(1) }),
      /a spec already names upload/,
    );
  });

  it('refuses a directory with a file that Git ignores, until --git-ignored decides', async () => {
    fs.mkdirSync(at('ignoring'));
    for (const name of ['.gitignore', 'rows']) fs.writeFileSync(at(`ignoring/${name}`), 'rows');
    fs.writeFileSync(at('ignoring.yaml'), SPEC.replace('app', 'ignoring'));
    for (const mode of ['--validate', '--dry-run']) {
      const apply = ['apply', '-f', at('ignoring.yaml'), mode];
      assert.match((await cluster.runCli(apply)).stderr, /line 2: .*Git ignores "rows"/);
      await tepui(...apply, '--git-ignored', 'send');
    }
  });

  it('names the line of a directory that is missing or too large', async () => {
    const refusal = async (upload: string, ...flags: string[]): Promise<string> => {
      fs.writeFileSync(at('bad.yaml'), SPEC.replace('app', upload));
      const { code, stderr } = await cluster.runCli(['apply', '-f', at('bad.yaml'), ...flags]);
      assert.notEqual(code, 0);
      return stderr;
    };
    assert.match(await refusal('absent', '--validate'), /bad\.yaml: line 2: .*there is no such directory/);
    fs.mkdirSync(at('large'));
    fs.writeFileSync(at('large/data.bin'), randomBytes(33 * 2 ** 20));
    assert.match(await refusal('large'), /line 2: .*the limit is 32 MiB.*data\.bin.*\.tepuiignore/);
  });
});
