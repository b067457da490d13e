import assert from 'node:assert/strict';
import fc from 'fast-check';
import { encodeMessage } from '../../../lib/workloads/history/ship/encode.js';
import { diagnosticsService } from '../../../lib/protocol/wire/index.js';
import { SecuredCluster } from '../../unit/protocol/auth/support/secured-cluster.js';
import {
  SMALL_SERVICE,
  numbers,
  printedLines,
  runCli,
  searchAll,
  teamToken,
} from '../../support/log-search.js';
import { HistoryStores, type TestStore } from './support/stores.js';

const DAY_MS = 86_400_000;
const SYNTAX = [
  '"',
  "'",
  '`',
  '\\',
  '*',
  '|',
  '(',
  ')',
  '{',
  '}',
  ':',
  '=',
  '~',
  '-',
  '!',
  '#',
  ',',
  '.*',
  ' ',
  ' or ',
  '" or *',
  '"* or _msg:*"',
  '| union (*)',
  '\\x41',
  '\t',
  '\r',
  '\0',
  '\u2028',
  '%',
  '&',
  '+',
  '$',
  'a',
  'A',
  '1',
  'é',
  '😀',
  '_time:5m',
];
const syntax = fc.string({ unit: fc.constantFrom(...SYNTAX), minLength: 1, maxLength: 3 });

describe('searching logs and events with history', () => {
  const pastMs = Date.now() - 20 * DAY_MS;
  let cluster: SecuredCluster;
  let stores: HistoryStores;
  let [admin, red, blue] = ['', '', ''];

  function row(name: string, role: string, offset: number, text: string, more: object = {}): object {
    const task = {
      source: 'task',
      kind: 'service',
      name,
      task: `${name}.1`,
      taskName: name,
      stream: 'stdout',
    };
    const place = { _time: pastMs + offset, origin: role.length, file: 0, offset };
    return {
      ...task,
      ...place,
      targets: JSON.stringify([{ role, user: 'nobody' }]),
      _msg: `${text}\n`,
      ...more,
    };
  }

  async function insert(rows: readonly object[], into: readonly TestStore[] = stores.logs): Promise<void> {
    for (const store of into) {
      await store.client.insert(rows.map((one) => `${JSON.stringify(one)}\n`).join(''));
      await store.flush();
    }
  }

  before(async () => {
    [cluster, stores] = [await SecuredCluster.create(1), await HistoryStores.start(2, ['logs'])];
    await cluster.startMasters();
    await cluster.startAgent();
    await insert([{ source: 'master', host: 'm0', _time: pastMs - DAY_MS, _msg: '{}' }]);
    await stores.attach(cluster.admin);
    [admin, red, blue] = [
      cluster.bootstrap.token,
      await teamToken(cluster, 'red'),
      await teamToken(cluster, 'blue'),
    ];
    await cluster.waitFor(
      'history',
      async () => (await cluster.admin.invoke(diagnosticsService.methods.searchLogs, {})).history,
    );
  });

  after(async () => {
    await cluster.stop();
    await stores.stop();
  });

  it("search text stays text, and no field of a query reaches another team's lines", async () => {
    const texts = fc
      .sample(fc.array(syntax, { maxLength: 4 }), { numRuns: 600, seed: 1 })
      .map((parts) => parts.join(''));
    await insert(
      texts.flatMap((text, i) => [row('shared', 'red', i, text), row('shared', 'blue', i, `secret ${text}`)]),
    );
    const operator = cluster.operator(red);
    const field = fc.constantFrom('name', 'host', 'framework');
    await fc.assert(
      fc.asyncProperty(syntax, field, fc.constantFrom('', '/'), async (text, key, end) => {
        const found = await searchAll(operator, { name: 'shared', text });
        assert.deepEqual(
          found.texts,
          texts.filter((one) => one.includes(text)),
        );
        const other = await searchAll(operator, { [key]: text + end });
        assert.deepEqual(
          [other.texts, [...found.gaps, ...other.gaps].filter(({ cause }) => cause !== 'retention')],
          [[], []],
        );
      }),
      { numRuns: 200, examples: SYNTAX.map((text): [string, 'name', ''] => [text, 'name', '']) },
    );
    assert.deepEqual((await searchAll(operator, { text: 'secret' })).texts, []);
    assert.equal((await searchAll(cluster.operator(blue), { text: 'secret' })).texts.length, texts.length);
  });

  it('merges stores with gaps and repeats, also where one millisecond has more lines than a page', async () => {
    const all = numbers(0, 2999);
    const crowded = (i: number): object => ({
      _time: pastMs,
      origin: 2 ** 47 + Math.floor(i / 1000),
      file: i % 1000 < 500 ? 0 : 2 ** 52 + 1,
      offset: i % 500,
    });
    const rows = all.map((text, i) =>
      row('merged', 'red', i, text, i < 2000 ? crowded(i) : { _time: pastMs + i * 100_000 }),
    );
    const unfinished = rows.map((one, i) => ({ ...one, _msg: all[i]![0] }));
    await insert(
      [...unfinished.slice(500, 900), ...rows.slice(0, 1200), ...rows.slice(2500)],
      [stores.logs[0]!],
    );
    await insert([...rows.slice(1000, 2700), ...rows.slice(1500, 2200)], [stores.logs[1]!]);
    for (const backward of [false, true])
      for (const limit of [97, 5000])
        assert.deepEqual(
          (await searchAll(cluster.operator(red), { name: 'merged', backward, limit })).texts,
          all,
          `${backward} ${limit}`,
        );
    assert.deepEqual(
      printedLines((await runCli(cluster, red, 'logs', 'merged', '-n', '2500')).stdout),
      all.slice(500),
    );
  });

  it('pages through the longest lines', async () => {
    const all = numbers(0, 299).map((text) => text.padEnd(65_000, 'x'));
    await insert(
      all.map((text, i) => row('wide', 'red', i, text)),
      [stores.logs[0]!],
    );
    const { texts } = await searchAll(cluster.admin, { name: 'wide', limit: 5000 });
    assert.deepEqual(
      texts.map((text) => all.indexOf(text)),
      [...all.keys()],
    );
  });

  it('finds a text that colours interrupt', async () => {
    const text = '\u001b[31mERROR\u001b[0m: no disk';
    const shipped = JSON.parse(`{${encodeMessage(text, Buffer.from(text), 0, text.length)}}`) as object;
    await insert([row('coloured', 'red', 0, '', shipped)]);
    assert.deepEqual((await searchAll(cluster.admin, { name: 'coloured', text: 'ERROR: no' })).texts, [text]);
  });

  it('counts dropped lines for their team, whatever the text', async () => {
    const marker = row('noisy', 'blue', 0, 'dropped', {
      dropped: 70,
      reason: 'throttled',
      sinceMs: pastMs - 9,
      untilMs: pastMs,
    });
    await insert([marker, marker]);
    assert.match(
      (await runCli(cluster, blue, 'logs', 'noisy', '--grep', 'absent')).stderr,
      /tepui: 70 lines of noisy from .* were dropped from a log store/,
    );
    assert.doesNotMatch(
      JSON.stringify(await searchAll(cluster.operator(red), { text: 'drop' })),
      /noisy|dropped/,
    );
  });

  it('finds the requests to a deleted service', async () => {
    const request = (i: number): string =>
      ['http:80', 'b', '{shop.test|curl}', 200, 1, `/page${i}`, 'GET', '10.0.0.1', '-', 5, pastMs + i].join(
        '\t',
      );
    await insert([1, 2].map((i) => row('gone/web', 'red', i, request(i), { source: 'access', task: '' })));
    const args = ['logs', 'gone/web', '--access', '--grep', 'page2'];
    assert.match(
      (await runCli(cluster, red, ...args)).stdout,
      /^\S+ gone\/web 10.0.0.1 GET http:\/\/shop.test\/page2 200 .*\n$/,
    );
    const refused = await runCli(cluster, blue, ...args);
    assert.deepEqual([refused.code === 0, refused.stdout], [false, '']);
    for (const [text, count] of Object.entries({
      ' 200 ': 2,
      'GET http://shop.test/page1': 1,
      '5B 1ms': 2,
      '200 GET': 0,
    })) {
      const { code, stdout } = await runCli(cluster, red, ...args.slice(0, -1), text);
      assert.deepEqual([code, printedLines(stdout).length], [0, count], text);
    }
  });

  it("does not take a master's older log lines for the beginning of the events", async () => {
    const reply = await cluster.admin.invoke(diagnosticsService.methods.timeline, { since_ms: 1 });
    assert.ok(reply.complete_since_ms > pastMs);
  });

  it("shows events of weeks ago once, and only the team's own", async () => {
    const events = ['red', 'blue', 'red'].map((role) => ({
      timeMs: pastMs,
      revision: 1,
      kind: 'task',
      id: `old_web.${role}`,
      name: 'old/web',
      owner: 'old/web',
      event: 'failed',
      detail: `${role} ran out of memory`,
      severity: 'error',
      role,
      frameworkId: 'tepui-orchestrator',
    }));
    await insert(
      events.map((one) => ({
        ...one,
        source: 'event',
        subject: one.name,
        _time: pastMs,
        _msg: JSON.stringify(one),
      })),
    );
    for (const args of [['events'], ['timeline', 'old/'], ['timeline', 'old/web', '--notable']]) {
      const { stdout, stderr } = await runCli(cluster, red, ...args, '--since', '30d', '--until', '10d');
      assert.deepEqual([stdout.match(/\w+ ran out of memory/g), stderr], [['red ran out of memory'], '']);
    }
    assert.doesNotMatch((await runCli(cluster, red, 'events', '--since', '10d')).stdout, /memory/);
  });

  it("shows Tepui's own logs with support.read only", async () => {
    for (const id of ['m1', 'a1'])
      await cluster.waitFor(`the log of ${id}`, async () =>
        (await runCli(cluster, admin, 'logs', '--system', id, '-n', '1')).stdout.startsWith(`${id} | `),
      );
    assert.match(
      (await runCli(cluster, admin, 'logs', '--system', 'm9')).stderr,
      /no log of a master or agent called "m9"/,
    );
    await insert([{ source: 'master', host: 'm0', _time: pastMs, _msg: '{"level":40,"token":"hunter2"}' }]);
    const found = async (text: string) =>
      (await searchAll(cluster.admin, { kind: 'system', name: 'm0', text })).texts;
    assert.deepEqual(
      [await found('warn'), await found('hunter')],
      [['{"level":"warn","token":"<redacted>"}'], []],
    );
    await assert.rejects(searchAll(cluster.operator(red), { kind: 'system' }), { code: 'PERMISSION_DENIED' });
  });

  it('serves changes while a store hangs under many searches, and names the store', async () => {
    const { child } = stores.logs[0]!.program;
    child.kill('SIGSTOP');
    try {
      const operator = cluster.operator(blue);
      const flood = Promise.all(
        Array.from({ length: 5 }, () => searchAll(operator, { text: 'secret', limit: 5000 })),
      );
      await cluster.admin.services.apply([{ ...SMALL_SERVICE, name: 'idle', instances: 0, command: 'true' }]);
      for (const { texts, gaps } of await flood) {
        assert.equal(texts.length, 600);
        assert.match(
          gaps.find(({ cause }) => cause === 'store')!.message,
          /^(a log store|\d log stores) did not answer/,
        );
      }
    } finally {
      child.kill('SIGCONT');
    }
  });

  it("waits for slow stores as long as the caller's timeout allows", async () => {
    const { doctor, searchLogs, timeline } = diagnosticsService.methods;
    // A store that failed its last probe gets only a short wait while there is a better one.
    await cluster.waitFor('every store to pass its probe', async () =>
      (await cluster.admin.invoke(doctor, {})).findings.every(({ code }) => code !== 'history-down'),
    );
    const signal = (name: NodeJS.Signals) => stores.logs.forEach(({ program }) => program.child.kill(name));
    signal('SIGSTOP');
    const patient = [
      runCli(cluster, admin, 'logs', 'coloured', '--since', '30d'),
      runCli(cluster, admin, 'events', '--since', '30d', '--until', '10d'),
    ];
    try {
      // These start later, and end at the usual limits.
      const operator = cluster.operator(blue);
      await operator.invoke(timeline, { since_ms: 1 }, 60_000, 60_000);
      const { gaps } = await operator.invoke(searchLogs, {}, 60_000, 60_000);
      assert.ok(gaps.some(({ cause }) => cause === 'store'));
    } finally {
      signal('SIGCONT');
    }
    const [logs, events] = await Promise.all(patient);
    assert.doesNotMatch(logs!.stderr + events!.stderr, /not answer/);
    assert.deepEqual([logs!.code, events!.code], [0, 0]);
    assert.match(logs!.stdout + events!.stdout, /no disk[^]*ran out of memory/);
  });

  it('returns a line once while agent and stores have it, and still when the host and a store are dead', async () => {
    await cluster.admin.services.apply([
      {
        ...SMALL_SERVICE,
        name: 'shop/web',
        role: 'red',
        command:
          "seq 5000; head -c 100000 /dev/zero | tr '\\0' x; printf '\\n\\n\\377\\nend\\n'; exec sleep 600",
      },
    ]);
    const expected = `${numbers(1, 5000).join('\n')}\n${'x'.repeat(100_000)}\n\n\ufffd\nend\n`;
    for (const store of stores.logs)
      await cluster.waitFor(
        'the last line',
        async () => (await store.query('{source="task",name="shop/web"} end')).length > 0,
      );
    assert.deepEqual(await runCli(cluster, red, 'logs', 'shop/web', '--since', '1h'), {
      code: 0,
      stdout: expected,
      stderr: '',
    });
    cluster.signal('a1', 'SIGSTOP');
    try {
      await stores.logs[1]!.kill();
      const { code, stdout, stderr } = await runCli(cluster, admin, 'logs', 'shop/web', '--since', '1h');
      assert.deepEqual([code, stdout], [0, expected]);
      assert.match(stderr, /the log stores? on .+ did not answer[^]*no answer from agent a1/);
      const plain = await runCli(cluster, red, 'logs', 'shop/web', '-n', '1');
      assert.deepEqual([plain.code, plain.stdout], [0, 'end\n']);
      assert.match(plain.stderr, /no answer from some agents/);
    } finally {
      cluster.signal('a1', 'SIGCONT');
    }
  });
});
