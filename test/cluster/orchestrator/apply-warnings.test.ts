// Tags: slow
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { main, type CliIo } from '../../../lib/interfaces/cli/index.js';
import { installationWarnings } from '../../../lib/interfaces/cli/packages/warnings.js';
import { systemPorts } from '../../../lib/client/internal/index.js';
import { parseSpec } from '../../../lib/workloads/spec/index.js';
import { Harness, type Finished } from '../../unit/interfaces/cli/harness.js';
import { writePackage } from '../../unit/platform/packages/support.js';
import { GuardedCluster, TIMEOUT_MS } from '../protection/cluster.js';
import { eventually } from '../../support/eventually.js';
import { suiteOffset } from '../../support/suite-offset.js';
import { tempDirectory } from '../../support/temp-directory.js';
import { TepuiProcess } from '../../support/tepui-process.js';

/** Its spec shows a warning at line 4, and the cluster one at line 5. */
const DOUBTFUL = `kind: job
name: report
command: 'true'
schedule: '*/7 2 1 1 *'
secrets: {PASSWORD: absent}
`;

const idle = (name: string, more = ''): string => `name: ${name}\ncommand: run\ninstances: 0\n${more}\n`;

describe("apply's warnings and guards on a cluster", () => {
  const offset = suiteOffset(1);
  let cluster: GuardedCluster;
  let directory: ReturnType<typeof tempDirectory>;
  let file: string;
  let team: string;

  before(async () => {
    cluster = await GuardedCluster.start({ masters: 1, agents: 1 });
    directory = tempDirectory();
    file = path.join(directory.path, 'specs.yaml');
    team = await cluster.token('team', [
      { actions: ['service.read', 'service.write', 'task.launch'], roles: ['team'] },
      { actions: ['doctor.read', 'secret.write'] },
    ]);
  });

  after(async () => {
    await cluster.stop();
    directory.remove();
  });

  async function tepui(argv: readonly string[], more: Partial<CliIo> = {}): Promise<Finished> {
    const harness = new Harness();
    harness.input = 'value';
    Object.assign(harness.env, cluster.env, { TEPUI_TOKEN: cluster.adminToken, TEPUI_TIMEOUT: '60' });
    const exitCode = await main(argv, { ...harness.io, ports: systemPorts, ...more });
    return { exitCode, out: harness.out, err: harness.err };
  }
  function apply(text: string, flags: readonly string[] = [], more: Partial<CliIo> = {}): Promise<Finished> {
    writeFileSync(file, text);
    return tepui(['apply', '--detach', '-f', file, ...flags], more);
  }
  /** Each line of standard error up to its key. */
  const heads = ({ err }: Pick<Finished, 'err'>): string[] =>
    [...err.replaceAll(file, 'FILE').matchAll(/^warning: FILE: line \d+(?:: [\w.]+(?=: ))?/gm)].map(String);
  const BOTH = ['warning: FILE: line 4: schedule', 'warning: FILE: line 5: secrets.PASSWORD'];
  const jobs = async (): Promise<string[]> =>
    (await cluster.operator.jobs.list()).items.map(({ name }) => name);
  const services = async (prefix: string): Promise<string[]> =>
    (await cluster.operator.services.list({ prefix })).items.flatMap(({ name, state }) =>
      state === 'deleting' ? [] : name,
    );
  const http = (route: string, body: object): ReturnType<GuardedCluster['request']> =>
    cluster.request(`https://${cluster.master('m1').http}${route}`, { token: cluster.adminToken, body });

  it('--validate refuses what every cluster refuses', async () => {
    const many = (count: number, text: (i: number) => string, between = '---\n'): string =>
      Array.from({ length: count }, (_, i) => text(i)).join(between);
    const looksUp = (name: string, service: string, port: string): string =>
      idle(name, `ports: [main]\nlookups: {peer: {service: ${service}, port: ${port}}}`);
    writeFileSync(path.join(directory.path, 'large'), 'x'.repeat(60_000));
    for (const [text, message, ...flags] of [
      [many(1_001, (i) => idle(`s${i}`)), /one apply takes 1000 services/],
      [many(75, (i) => idle(`s${i}`, 'files: [{path: a, from: large}]')), /4194304/],
      [idle('a'), /manager has 201 characters/, '--manager', 'm'.repeat(201)],
      [idle('a', `secrets: {${many(257, (i) => `S${i}: s${i}`, ', ')}}`), /line \d.*256/],
      [idle('a', 'image: x\nnetwork: no such'), /line 4: service a: image: cannot be launched/],
      [`${looksUp('a', 'b', 'other')}---\n${idle('b', 'ports: [main]')}`, /b has no port other/],
      [`${looksUp('a', 'b', 'main')}---\n${looksUp('b', 'a', 'main')}`, /b waits for a too/],
      [
        `${idle('a', 'sharedVolumes: [{from: b, path: data}]')}---\n${idle('b')}`,
        /sharedVolumes.0.from: .*shared volume/,
      ],
    ] as const) {
      const offline = await apply(text, ['--validate', ...flags]);
      const online = await apply(text, ['--dry-run', ...flags]);
      for (const { err } of [offline, online]) assert.match(err, message);
      assert.equal(offline.exitCode, online.exitCode);
    }
    for (const text of [many(1_000, (i) => idle(`s${i}`)), looksUp('a', 'elsewhere', 'main')])
      assert.equal((await apply(text, ['--validate'])).exitCode, 0);
  });

  it('warns of a misspelt name in any rule of placement', async () => {
    for (const [rule, message] of [
      [
        'spread: [hostnme]',
        /line 4: spread.0: no agent has the attribute hostnme, so this has no effect; did you mean hostname\?/,
      ],
      ['constraints: [shelf IS a]', /constraints.0: no agent has the attribute shelf, so no task can start/],
      ['constraints: [Hostname UNLIKE a]', /no effect; did you mean hostname\?/],
      ['affinity: [shelf IS a]', /affinity.0: no agent has the attribute shelf/],
      ['affinity: [{service: absent}]', /affinity.0.service: there is no service absent/],
      ["spread: [hostname, '@zone']\nconstraints: [shelf UNLIKE a]\naffinity: [{service: a}]", /^$/],
    ] as const) {
      const { err, exitCode } = await apply(idle('a', rule), ['--dry-run']);
      assert.match(err, message);
      assert.equal(exitCode, 0);
    }
    for (const text of [
      idle('a', "spread: ['@zome']"),
      "kind: job\nname: a\ncommand: run\ncount: 2\ngang: {within: '@zome'}",
    ])
      assert.match((await apply(text, ['--validate'])).err, /@zome is not a property of agents/);
  });

  it('--strict accepts a preference that only this cluster cannot follow, but no misspelt or required field', async () => {
    for (const [rule, expected] of [
      ['spread: [shelf]', 0],
      ['affinity: [shelf IS a]', 0],
      ['affinity: [{service: absent}]', 0],
      ['spread: [hostnme]', 2],
      ['constraints: [shelf IS a]', 2],
    ] as const) {
      const { err, exitCode } = await apply(idle('preferring', rule), ['--strict']);
      assert.match(err, /^warning: /, rule);
      assert.equal(exitCode, expected, err);
    }
    await cluster.operator.services.apply([], { remove: [{ kind: 'service', name: 'preferring' }] });
  });

  it('--validate and --dry-run show warnings and the schedule, and --strict changes nothing', async () => {
    for (const [flags, exitCode, warnings] of [
      [['--validate'], 0, BOTH.slice(0, 1)],
      [['--validate', '--strict'], 2, BOTH.slice(0, 1)],
      [['--dry-run'], 0, BOTH],
      [['--strict'], 2, BOTH],
    ] as const) {
      const ended = await apply(DOUBTFUL, flags);
      assert.deepEqual([ended.exitCode, heads(ended)], [exitCode, warnings], ended.err);
      if (exitCode === 0)
        assert.match(ended.out, /^ {4}schedule: .*January.*; next: .* 02:00, .* 02:07, .* 02:14$/m);
    }
    assert.deepEqual(await jobs(), []);
  });

  it('--strict counts what only the file shows', async () => {
    const ended = await apply('name: chronos\ncommand: run\nschedule: R//P1D', ['--strict', '--json']);
    assert.match((JSON.parse(ended.err) as { error: { message: string } }).error.message, /line \d.*Chronos/);
    assert.deepEqual(await jobs(), []);
  });

  it('the SDK and the JSON API give warnings, and strict refuses them', async () => {
    const spec = { kind: 'job', name: 'api', command: 'run', secretFiles: { key: '/absent' } } as const;
    const { warnings } = await cluster.operator.services.apply([spec], { dryRun: true });
    assert.deepEqual(
      warnings.map(({ name, key }) => [name, key]),
      [['api', 'secretFiles.key']],
    );
    await assert.rejects(cluster.operator.services.apply([spec], { strict: true }), {
      code: 'INVALID_ARGUMENT',
      message: /^job api: secretFiles.key: there is no secret absent/,
    });
    const request = { specs: [{ json: JSON.stringify(spec) }] };
    const route = '/api/tepui/v1/Orchestrator/Apply';
    assert.match((await http(route, { ...request, dry_run: true })).text, /"warnings".*no secret absent/);
    assert.equal((await http(route, { ...request, strict: true })).status, 400);
    assert.deepEqual(await jobs(), []);
  });

  it('an apply shows each warning once, also for an unchanged spec and in --json', async () => {
    assert.deepEqual(heads(await apply(DOUBTFUL, ['--manager', 'jobs'])), BOTH);
    const ended = await apply(DOUBTFUL, ['--manager', 'jobs', '--json']);
    const { warnings, schedules } = JSON.parse(ended.out) as {
      warnings: { message: string }[];
      schedules: { nextRunsMs: number[] }[];
    };
    assert.deepEqual(heads(ended), BOTH);
    assert.equal(warnings.map(({ message }) => `warning: ${message}\n`).join(''), ended.err);
    assert.equal(schedules[0]?.nextRunsMs.length, 3);
  });

  it("a hostPort that no agent offers is a warning with the agents' ranges, and one that is offered is none", async () => {
    const port = (number: string): string => idle('port', `ports: [{name: http, hostPort: ${number}}]`);
    const { err } = await apply(port('80'), ['--dry-run']);
    const [, offered] =
      /line 4: ports\.0\.hostPort: no agent offers port 80,.* offer \d+-(\d+)/.exec(err) ?? [];
    assert.ok(offered !== undefined, err);
    const ended = await apply(port(offered), ['--strict', '--manager', 'port']);
    assert.deepEqual([ended.exitCode, ended.err, await services('port')], [0, '', ['port']]);
  });

  it("Docker's parameters in Marathon's API need the rights of their keys, and `services show` warns of the others", async () => {
    const put = async (key: string, value: string): Promise<number> => {
      const container = { docker: { image: 'app', parameters: [{ key, value }] } };
      const response = await cluster.open(`https://${cluster.master('m1').http}/v2/apps/moved?force=true`, {
        method: 'PUT',
        token: team,
        body: { role: 'team', user: 'nobody', instances: 0, container },
      });
      return response.resume().statusCode!;
    };
    assert.equal(await put('label', 'a=b'), 201);
    for (const [key, value] of [
      ['cap-add', 'SYS_ADMIN'],
      ['volume', '/:/host'],
      ['privileged', 'true'],
    ] as const)
      assert.equal(await put(key, value), 403, key);
    const { err } = await tepui(['services', 'show', 'moved']);
    assert.match(err, /^warning: container.docker.parameters.0: "label" has no effect/);
    assert.equal((await tepui(['delete', 'moved', '--yes'])).exitCode, 0);
  });

  it('a caller learns nothing about a secret that they may not use', async () => {
    await tepui(['secrets', 'set', 'shared']);
    const answer = async (secret: string): Promise<string> => {
      const { err } = await apply(idle('nosy', `role: team\nsecrets: {A: ${secret}}`), ['--token', team]);
      return err.replaceAll(secret, 'NAME');
    };
    assert.match(await answer('absent'), /PERMISSION_DENIED/);
    assert.equal(await answer('absent'), await answer('shared'));
  });

  it('doctor lists the warnings of the stored specs that the caller may read', async () => {
    const more = 'role: team\nsecrets: {A: absent}\nports: [{name: http, hostPort: 80}]';
    await apply(idle('ours', more), ['--manager', 'doctor']);
    const found = async (token: string): Promise<string[]> => {
      const { findings } = JSON.parse((await tepui(['doctor', '--json', '--token', token])).out) as {
        findings: { code: string; subject: string; evidence: string[] }[];
      };
      return findings
        .filter(({ code }) => code === 'spec-warning')
        .flatMap(({ subject, evidence }) => evidence.map((line) => `${subject} ${line.split(':')[0]}`));
    };
    assert.deepEqual(await found(cluster.adminToken), [
      'report schedule',
      'report secrets.PASSWORD',
      'ours secrets.A',
      'ours ports.0.hostPort',
    ]);
    assert.deepEqual(await found(team), ['ours ports.0.hostPort']);
  });

  it('secrets remove names the users that the caller may see, counts the others, and needs --force', async () => {
    const mine = idle('mine', 'role: team\nsidecars: [{name: s, command: run, secretFiles: {key: /shared}}]');
    const theirs = 'kind: job\nname: theirs\nmanual: true\ncommand: run\nsecrets: {A: shared}';
    await apply(`${mine}---\n${theirs}`, ['--manager', 'secrets']);
    assert.match((await tepui(['secrets', 'remove', 'shared'])).err, /used by job theirs, service mine;/);
    const { err, exitCode } = await tepui(['secrets', 'remove', 'shared', '--token', team]);
    assert.match(err, /used by service mine, 1 service or job that you may not see;.*\n.*--force/);
    assert.equal(exitCode, 3);
    assert.equal((await tepui(['secrets', 'delete', 'shared', '--force'])).out, 'deleted secret shared\n');
    await tepui(['secrets', 'set', 'shared']);
    const former = await tepui(['secrets', 'delete', 'shared']);
    assert.deepEqual([former.exitCode, /is used by/.test(former.err)], [3, true]);
    await tepui(['secrets', 'set', 'unused']);
    assert.equal((await tepui(['secrets', 'delete', 'unused'])).out, 'deleted secret unused\n');
  });

  it('a package that goes back to an older version is a warning', async () => {
    const { services: api } = cluster.operator;
    const withRecord = (record: string) => [
      { name: 'packaged', command: 'run', instances: 0, annotations: { 'tepui.package': record } },
    ];
    const warningsFor = async (record: string): Promise<string> =>
      (await api.apply(withRecord(record), { dryRun: true })).warnings.map(({ message }) => message).join();
    await api.apply(withRecord('{"package": "lb", "version": "1.9.0"}'));
    assert.match(
      await warningsFor('{"package": "lb", "version": "1.2.0"}'),
      /lb back from version 1.9.0 to 1.2.0/,
    );
    for (const record of [
      '{"package": "lb", "version": "1.9.0", "params": {}}',
      '{"package": "lb", "version": "1.10.0"}',
      '{"package": "other", "version": "1.2.0"}',
      'no record',
    ])
      assert.equal(await warningsFor(record), '', record);
    await api.apply([], { remove: [{ kind: 'service', name: 'packaged' }] });
  });

  it('a quota of a resource that no agent has is a warning', async () => {
    const set = (flag: string, text: string) => tepui(['quota', 'set', 'limited', flag, text, '--force']);
    const { err, exitCode } = await set('--limit', 'cpu:1;memory:64;licences:2;disk:5');
    assert.equal(exitCode, 0);
    assert.deepEqual(err.trimEnd().split('\n'), [
      'warning: no agent has the resource cpu, so its limit has no effect; did you mean cpus?',
      'warning: no agent has the resource memory, so its limit has no effect; did you mean mem?',
      'warning: no agent has the resource licences, so its limit has no effect',
    ]);
    assert.equal((await set('--limit', 'cpus:1;mem:64;gpus:0')).err, '');
    await tepui(['quota', 'remove', 'limited']);
  });

  it('a change of manager is shown and is a warning that names both, which --strict refuses', async () => {
    const both = `${idle('owned')}---\nkind: job\nname: owned\ncommand: run\nmanual: true\n`;
    const shown = async (): Promise<string> =>
      (await tepui(['services', 'show', 'owned'])).out + (await tepui(['jobs', 'show', 'owned'])).out;
    assert.equal((await apply(both, ['--manager', 'teamA', '--strict'])).exitCode, 0);
    for (const [text, flags, to] of [
      [both, ['--manager', 'teamB'], 'manager "teamB"'],
      [both, [], 'no manager'],
      [both.replace('instances: 0', 'instances: 1').replace('manual', 'mem: 17\nmanual'), [], 'no manager'],
    ] as const) {
      const { exitCode, err } = await apply(text, [...flags, '--strict']);
      assert.deepEqual([exitCode, err.split(`from manager "teamA" to ${to},`).length - 1], [2, 2], err);
    }
    assert.match(await shown(), /^Manager: teamA$.*^Manager +teamA$/ms);
    const { out } = await apply(both, ['--manager', 'teamB']);
    const lines = (kind: string): string =>
      `~ ${kind} owned: change of manager\n    ~ manager: teamA → teamB\n`;
    assert.equal(out, lines('service') + lines('job'));
    const specs = [{ json: '{"name":"owned","command":"other","instances":0}', keep_manager: true }];
    const kept = await http('/api/tepui/v1/Orchestrator/Apply', { specs, manager: 'marathon', strict: true });
    assert.equal(kept.status, 200, kept.text);
    assert.match(await shown(), /^Manager: teamB$.*^Manager +teamB$/ms);
  });

  const job = (name: string, more: string): string => `kind: job\nname: ${name}\ncommand: 'true'\n${more}\n`;
  const YEARLY = "schedule: '0 2 1 1 *'";

  it('a job that would run because it loses its trigger is refused, and for manual a warning', async () => {
    const flags = ['--manager', 'triggers'];
    await apply(job('first', 'manual: true'), flags);
    for (const trigger of [YEARLY, 'parents: [first]', 'manual: true']) {
      assert.equal((await apply(job('loses', trigger), [...flags, '--strict'])).exitCode, 0);
      const strict = trigger === 'manual: true' ? ['--strict'] : [];
      const { exitCode, err } = await apply(job('loses', `# ${trigger}`), [...flags, ...strict]);
      assert.equal(exitCode, 2);
      assert.match(err, new RegExp(`: ${trigger.split(':')[0]}: without this key .* runs at once`));
    }
    assert.match((await apply(job('loses', ''), [...flags, '--dry-run'])).out, /4, which runs it now$/m);
    await tepui(['jobs', 'pause', 'loses']);
    const { out, err } = await apply(job('loses', ''), [...flags, '--dry-run']);
    assert.match(out + err, /version 4$.*as soon as it is resumed/ms);
  });

  it('the plan says when a one-off job runs again', async () => {
    const headline = async (more: string): Promise<string | undefined> =>
      (await apply(job('once', more), ['--manager', 'once', '--strict'])).out.split('\n')[0];
    await headline('mem: 16');
    assert.equal(await headline('mem: 16\nretries: 7'), '~ job once: update to version 2');
    assert.equal(await headline('mem: 17'), '~ job once: update to version 3, which runs it again');
    assert.equal(await headline('mem: 18\npaused: true'), '~ job once: update to version 4');
    assert.equal(await headline('mem: 18'), '~ job once: update to version 5, which runs it now');
  });

  it('a schedule is shown as paused if the job is, whatever its file says', async () => {
    for (const [verb, more, paused] of [
      ['pause', '', true],
      ['resume', 'paused: true', false],
    ] as const) {
      const isPaused = async (...flags: string[]): Promise<boolean> =>
        (await apply(job(verb, `${YEARLY}\n${more}`), ['--manager', verb, ...flags])).out.includes(
          'schedule: paused;',
        );
      assert.equal(await isPaused(), !paused);
      await tepui(['jobs', verb, verb]);
      assert.deepEqual([await isPaused('--dry-run'), await isPaused()], [paused, paused]);
    }
  });

  it('--prune without --manager asks on a terminal, needs --yes in a script, and deletes only what it showed', async () => {
    await apply(idle('p/old'));
    const { exitCode, err } = await apply(idle('p/new'), ['--prune'], { ask: () => Promise.resolve('') });
    assert.match(err, /not confirmed/);
    assert.deepEqual([exitCode, await services('p/')], [2, ['p/old']]);
    const ask = async (question: string): Promise<string> => {
      assert.match(question, /:\n {2}service p\/old\nDelete it\?/);
      await cluster.operator.services.apply([{ name: 'p/meanwhile', command: 'run', instances: 0 }]);
      return 'yes';
    };
    await apply(idle('p/new'), ['--prune'], { ask });
    assert.deepEqual(await services('p/'), ['p/meanwhile', 'p/new']);
    assert.match((await apply(idle('p/new'), ['--prune', '--yes'])).out, /- service p\/meanwhile: delete/);
    assert.equal((await apply(idle('p/new'), ['--prune'])).exitCode, 0);
    for (const flags of [[], ['--json'], ['--manager', '']]) {
      const refused = await apply(idle('p/last'), ['--prune', ...flags]);
      assert.match(refused.err, /service p\/new[^]*--manager NAME[^]*--yes/);
      assert.deepEqual([refused.exitCode, await services('p/')], [2, ['p/new']]);
    }
    await assert.rejects(cluster.operator.services.apply([], { prune: true }), /needs `manager`/);
    assert.deepEqual(await services('p/'), ['p/new']);
  });

  it("apply and undo change a volume's path only with --abandon-volumes", async () => {
    const db = (at: string): string => idle('db', `volumes: [{path: ${at}, size: 1}]`);
    await apply(db('data'));
    assert.match((await apply(db('other'))).err, /line 4: service db: volumes\.0\.path: .*--abandon-volumes/);
    assert.equal((await apply(db('other'), ['--abandon-volumes'])).exitCode, 0);
    assert.match(
      (await tepui(['rollout', 'undo', 'db', '--to', '1', '-d'])).err,
      /without the data in other,/,
    );
    assert.equal(
      (await tepui(['rollout', 'undo', 'db', '--to', '1', '-d', '--abandon-volumes'])).exitCode,
      0,
    );
  });

  it("Marathon's API changes it with abandonVolumes, and not with force", async () => {
    const put = async (containerPath: string, query: string): Promise<number> => {
      const container = { volumes: [{ containerPath, mode: 'RW', persistent: { size: 1 } }] };
      const response = await cluster.open(`https://${cluster.master('m1').http}/v2/apps/store?${query}`, {
        method: 'PUT',
        token: cluster.adminToken,
        body: { cmd: 'run', instances: 0, container },
      });
      return response.resume().statusCode!;
    };
    assert.equal(await put('data', ''), 201);
    assert.equal(await put('other', 'force=true'), 422);
    assert.equal(await put('other', 'force=true&abandonVolumes=true'), 200);
  });

  it('dev --apply shows the warnings of the files and of its master, each once', async () => {
    writeFileSync(file, DOUBTFUL);
    const place = ['--dir', path.join(directory.path, 'dev'), '--port-offset', String(offset())];
    const dev = new TepuiProcess([
      'dev',
      '--json',
      '--no-sample',
      '--masters',
      '1',
      '--agents',
      '0',
      ...place,
      '--apply',
      file,
    ]);
    await eventually(() => dev.stdout !== '', TIMEOUT_MS).finally(() => dev.child.kill('SIGINT'));
    assert.deepEqual(heads({ err: (await dev.whenEnded).stderr }), BOTH);
  });

  it('install does not warn of the secrets that it is about to store', async () => {
    const secrets = { A: 'packages/demo/zookeeper-token', B: 'absent' };
    const specs = [parseSpec({ name: 'demo/zk', command: 'run', secrets })];
    const { warnings } = await cluster.operator.services.apply(specs, { dryRun: true });
    const shown = installationWarnings({ name: 'demo' }, specs, warnings);
    assert.deepEqual(
      [warnings.length, shown.map(({ message }) => message.split(': ')[1])],
      [2, ['secrets.B']],
    );
  });

  it('install shows warnings, and upgrade changes the path of a volume only with --abandon-volumes', async () => {
    const demo = (at: string): string =>
      writePackage(
        directory.path,
        `services: [{name: store, command: run, instances: 0, secrets: {A: absent}, volumes: [{path: ${at}, size: 1}]}]`,
      );
    const installed = await tepui(['install', demo('data')]);
    assert.match(
      installed.err,
      /^warning: service demo\/store: secrets\.A: there is no secret absent[^\n]*\n$/,
    );
    demo('other');
    assert.match((await tepui(['upgrade', 'demo'])).err, /without the data in data,/);
    assert.equal((await tepui(['upgrade', 'demo', '--abandon-volumes'])).exitCode, 0);
    const { spec } = await cluster.operator.services.get('demo/store');
    const { warnings } = await cluster.operator.services.apply([spec!], { dryRun: true });
    assert.match(warnings[0]!.message, /from manager "package:demo" to no manager.*`tepui upgrade`/);
    await apply(idle('demo/agent-check'), ['--manager', 'theirs']);
    assert.match((await tepui(['upgrade', 'demo'])).err, /agent-check exists and is not of this package/);
  });
});
