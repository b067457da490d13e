import assert from 'node:assert/strict';
import { describeChanges } from '../../../../../lib/interfaces/cli/services/diff.js';
import type { SpecChange } from '../../../../../lib/client/index.js';
import { parseSpec } from '../../../../../lib/workloads/spec/index.js';
import { formatSpec, splitAtHiddenValues } from '../../../../../lib/workloads/spec-files/text/index.js';

function keyLines(before: object | null, after: object, showValues?: boolean): string[] {
  const [old, fresh] = [before, after].map((keys) => keys && parseSpec({ name: 'a', command: 'x', ...keys }));
  const change = { kind: fresh!.kind, name: 'a', action: 'update', version: 2, before: old, after: fresh };
  return describeChanges([change as SpecChange], [], showValues)
    .split('\n')
    .slice(1, -1)
    .map((line) => line.trim());
}

describe('the diff of a section that has only defaults', () => {
  const [job, gang] = [{ kind: 'job' }, { kind: 'job', gang: true }];
  const slow = { kind: 'job', gang: { startTimeLimit: 6 } };
  const web = { ports: ['http'] };

  for (const [before, after, lines] of [
    [null, gang, ['+ command: x', '+ gang: true']],
    [job, gang, ['+ gang: true']],
    [gang, job, ['- gang: true']],
    [gang, { ...gang, count: 2 }, ['~ count: 1 → 2']],
    [gang, slow, ['~ gang.startTimeLimit: 600 → 6']],
    [web, { ...web, health: {} }, ['+ health: {}']],
  ] as const)
    it(`has ${lines.join(', ')}`, () => assert.deepEqual(keyLines(before, after), lines));
});

describe('a password in a spec', () => {
  const places: Record<string, (word: string) => object> = {
    'env.A': (A) => ({ env: { A } }),
    'envTemplates.A': (A) => ({ envTemplates: { A } }),
    command: (word) => ({ command: ['redis-server', '--requirepass', word] }),
    args: (word) => ({ image: 'a', command: undefined, args: [word] }),
    'health.command': (word) => ({ health: { command: `mysqladmin -p${word}` } }),
    'health.path': (word) => ({ ports: ['http'], health: { path: `/?token=${word}` } }),
    'labels.a.b': (word) => ({ labels: { 'a.b': word } }),
    'annotations.a': (a) => ({ annotations: { a } }),
    'files.0.content': (word) => ({ files: [{ path: 'a', content: `a\n${word}\n` }] }),
    'uris.0.uri': (word) => ({ uris: [`https://a:${word}@example.com/a`] }),
    'sidecars.0.env.A': (A) => ({ sidecars: [{ name: 'b', command: 'x', env: { A } }] }),
    'volumes.0.backup.dump': (word) => ({
      volumes: [{ path: 'a', size: 1, backup: { dump: `mysqldump -p${word}` } }],
    }),
    'volumes.0.backup.verify': (word) => ({
      volumes: [{ path: 'a', size: 1, backup: { verify: `mysql -p${word}` } }],
    }),
    'gang.rankZeroCommand': (word) => ({ kind: 'job', gang: { rankZeroCommand: `train ${word}` } }),
  };

  for (const [key, place] of Object.entries(places))
    it(`is hidden at ${key}, unless values are asked for`, () => {
      const [old, fresh] = [place('hunter1'), place('hunter2')];
      assert.deepEqual(keyLines(old, fresh), [`~ ${key}: (hidden)`]);
      assert.doesNotMatch([...keyLines(null, old), ...keyLines(old, {})].join(), /hunter/);
      assert.match(keyLines(old, fresh, true).join(), /hunter1.*hunter2/);
      const yaml = formatSpec(parseSpec({ name: 'a', command: 'x', ...old }));
      const parts = splitAtHiddenValues(yaml);
      assert.equal(parts.join(''), yaml);
      assert.doesNotMatch(parts.filter((_, i) => i % 2 === 0).join(), /hunter/);
    });
});

describe('a command in a spec', () => {
  const yamlParts = (command: string | string[]): string[] =>
    splitAtHiddenValues(formatSpec(parseSpec({ name: 'a', command })));

  for (const command of [
    'exec python3 -m http.server -b 127.0.0.1 $PORT_HTTP',
    'mkdir -p data && exec node server.js -p 8080',
    'gunicorn -w 4 --bind=:8000 shop.wsgi:application',
    'pg_dump --clean -U notes',
    ['/usr/bin/python3', 'app.py', '-p', '$PORT'],
  ])
    it(`is shown if it is ${String(command)}`, () => {
      assert.doesNotMatch(keyLines(null, { command }).join(), /hidden/);
      assert.doesNotMatch(keyLines({}, { command }).join(), /hidden/);
      assert.equal(yamlParts(command).length, 1);
    });

  for (const command of [
    'app --password=sesame',
    'app --api-key sesame',
    'mysql -psesame',
    'mongosh -p sesame',
    'redis-cli -a sesame ping',
    'ldapsearch -w sesame',
    'sqlcmd -P sesame',
    'curl -u ann:sesame example.com',
    'smbclient -U ann%sesame //files/a',
    "curl -H 'Authorization: Basic sesame' example.com",
    'psql postgres://ann:sesame@db/shop',
    'app ann:sesame@tcp(db)/shop',
    'sqlplus ann/sesame@db',
    'DB=sesame exec app',
    'echo sesame | app',
    'app <<< sesame',
    'mc alias set s3 http://s3 ann sesame42',
    'curl https://example.com/hooks/T0sesame4XQ',
    'true\napp --token \\\n  sesame',
    ['redis-cli', '-a', 'sesame'],
    ['sh', '-c', 'mysql -psesame'],
  ])
    it(`is hidden if it is ${JSON.stringify(command)}`, () => {
      const lines = [keyLines(null, { command }), keyLines({}, { command }), keyLines({ command }, {})];
      const shown = yamlParts(command).filter((_, i) => i % 2 === 0);
      assert.doesNotMatch([...lines, shown].join(), /sesame/);
    });
});
