import assert from 'node:assert/strict';
import { X509Certificate, randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { processesOn } from '../../../../bench/idle/host-processes.js';
import { HistoryStore, type StoreKind } from '../../../../lib/workloads/history/index.js';
import { authService, diagnosticsService, seriesService } from '../../../../lib/protocol/wire/index.js';
import { tepui } from '../../../support/tepui-process.js';
import { distinctLines, numbered } from './lines.js';
import { COUNTER, until, useHistorySite } from './site.js';
import { queryLines } from './stores.js';

describe('history on one host', () => {
  const site = useHistorySite(1);
  const host = site.hosts[0]!;
  const processOf = (program: string) =>
    [...processesOn(host).values()].find(({ name }) => name.startsWith(program))!;

  /** Returns a client of a store. It uses one token, taken from the gateway's variables, for both inserts and reads. */
  async function client(token: 'READ' | 'INSERT' | 'NO', kind: StoreKind = 'logs'): Promise<HistoryStore> {
    const { directory } = processOf('vmauth');
    const [, value] =
      new RegExp(`${token}_TOKEN=(\\w+)`).exec(fs.readFileSync(`${directory}/environ`, 'utf8')) ?? [];
    const [instance] = await site.instances('history/store');
    const url = `https://${host.address}:${instance!.ports[0]!.port}/victoria-${kind}`;
    const ca = new X509Certificate(fs.readFileSync(`${directory}/root/tls.pem`)).toString();
    const header = value && `Bearer ${value}`;
    return new HistoryStore({
      id: url,
      kind,
      host: host.name,
      url,
      ca,
      isPinned: true,
      insertAuthorization: header,
      readAuthorization: header,
    });
  }

  const stored = async (query: string) => distinctLines(await queryLines(await client('READ'), query));
  const written = async () => Number(await host.sh(`cat ${host.dir}/agent/tasks/*/quiet*/count | wc -l`));

  async function assertQuietIsWhole(): Promise<void> {
    const count = await written();
    await until('the quiet service has all its lines', async () => {
      assert.deepEqual(
        (await stored('source:=task name:=quiet')).slice(0, count).map(({ _msg }) => _msg),
        numbered(count),
      );
      return true;
    });
  }

  it('is installed as one pod, and gets earlier output too', async () => {
    await site.apply({
      name: 'quiet',
      command: COUNTER,
      ready: { command: 'true' },
      ports: [{ name: 'http', lb: {} }],
      role: 'shop',
    });
    await site.tepui('install', 'history', '--set', 'logsDisk=50', '--set', 'metricsDisk=50');
    assert.equal((await site.instances('history/store')).length, 1);
    await assertQuietIsWhole();
    await until('the master reaches both stores', async () => (await site.historyFindings()).length === 0);
    assert.equal((await site.metrics(host)).match(/^tepui_history_store_up.* 1$/gm)?.length, 2);
  });

  it("keeps short jobs, requests, events, and Tepui's own logs", async () => {
    await Promise.all([
      site.tepui('install', 'lb'),
      site.apply({ kind: 'job', name: 'short', command: 'printf done' }),
    ]);
    await fetch(`http://${host.address}/wanted`);
    const queries = [
      'name:=short done',
      'source:=event id:=quiet',
      'source:=master',
      'source:=agent',
      'source:=access targets:shop wanted',
    ];
    for (const query of queries) await until(query, async () => (await stored(query)).length > 0);
  });

  it("lets an agent's token only insert, and others nothing", async () => {
    const refused = /status 40[01]/;
    for (const [kind, path] of [
      ['logs', '/select/logsql/query'],
      ['metrics', '/api/v1/query'],
    ] as const) {
      await (await client('READ', kind)).read(path, { query: 'up' });
      await (await client('INSERT', kind)).insert('\n');
      await assert.rejects((await client('NO', kind)).insert('\n'), refused);
      for (const token of ['INSERT', 'NO'] as const)
        await assert.rejects((await client(token, kind)).read(path, { query: 'up' }), refused);
    }
    assert.doesNotMatch(await host.sh('ss -Hltn'), /:(9428|8428|8426)\b/);
  });

  it('is closed to an operator, even to one who may write all secrets', async () => {
    const { putPolicies, createToken } = authService.methods;
    await site.operator.invoke(putPolicies, {
      policies: [{ name: 'secrets', rules: [{ actions: ['secret.*'] }] }],
    });
    const { token } = await site.operator.invoke(createToken, {
      principal: 'ops',
      policies: ['operator', 'secrets'],
    });
    const env = {
      TEPUI_MASTERS: `${host.address}:5060`,
      TEPUI_TOKEN: token,
      TEPUI_TLS_CA: site.initialized.ca,
      TEPUI_TIMEOUT: '60s',
    };
    const task = (await site.instances('history/store'))[0]!.taskIds[0]!;
    const poser = `${site.dir}/poser.yaml`;
    fs.writeFileSync(poser, '{name: mine/store, role: tepui-history, user: nobody, command: sleep 1000}');
    for (const line of [
      'services scale history/store 0',
      'uninstall history',
      `apply -f ${poser}`,
      `exec ${task} -- /vmauth-prod -version`,
      'port-forward history/store 18427:https',
      `volumes export history/store 0 --path logs -f ${site.dir}/logs.tar`,
      'secrets remove packages/history/tepui-history-read',
      'secrets remove tepui-history/servers',
    ])
      assert.match((await tepui(line.split(' '), { env })).stderr, /only admins may change or enter/, line);
  });

  it('blocks no task while the store hangs', async () => {
    const { pid } = processOf('victoria-logs');
    await host.sh(`kill -STOP ${pid}`);
    await until('the doctor says so', async () => (await site.historyFindings()).includes('history-down'));
    const before = await written();
    await until('the service writes on', async () => (await written()) > before);
    await host.sh(`kill -CONT ${pid}`);
    await assertQuietIsWhole();
  });

  it("throttles a flood before the volume fills, shows the loss, and keeps the other service's lines", async () => {
    await site.apply({
      name: 'flood',
      command: 'head -c 150000000 /dev/urandom | base64 -w 4000; touch finished; sleep 10000',
    });
    await until('the flood is not blocked', () => host.sh(`ls ${host.dir}/agent/tasks/*/flood*/finished`));
    await until(
      'the doctor says so',
      async () => (await site.historyFindings()).join() === 'history-dropping flood',
    );
    await assertQuietIsWhole();
    assert.match(
      await site.tepui('logs', 'flood', '--since', '1h', '--grep', 'no such text', '--json'),
      /\d+ lines.* dropped/,
    );
    assert.equal((await site.instances('history/store'))[0]!.restarts, 0);
  });

  it("throttles the metrics store before it is full, and the finding's command makes a full one resume", async () => {
    const [writer, reader] = [await client('INSERT', 'metrics'), await client('READ', 'metrics')];
    const usedMb = async (): Promise<number> => {
      const sizes = (await reader.read('/metrics', {})).toString().matchAll(/^vm_data_size_bytes\S+ (\d+)/gm);
      return [...sizes].reduce((sum, [, bytes]) => sum + Number(bytes), 0) / 2 ** 20;
    };
    const fill = (mb: number, summary: RegExp) =>
      until(`the doctor says ${summary}`, async () => {
        const series = (): string => `filler{id="${randomBytes(1500).toString('base64')}"} 1\n`;
        if ((await usedMb()) < mb) await writer.insert(Array.from({ length: 150 }, series).join(''));
        const { findings } = await site.operator.invoke(diagnosticsService.methods.doctor, {});
        return findings.find((one) => summary.test(one.summary));
      });
    await fill(26, /metrics store .* takes samples only every/);
    const { command } = await fill(41, /metrics store .* is full/);
    await assertQuietIsWhole();
    await site.tepui(...command.split(' ').slice(1));
    const start = new Date().toISOString();
    const exported = async (params: Record<string, string>): Promise<boolean> =>
      (await (await client('READ', 'metrics')).read('/api/v1/export', params, { maxBytes: 64 << 20 }))
        .length > 0;
    await until('samples arrive again', () =>
      exported({ 'match[]': 'tepui_history_host_memory_bytes', start }),
    );
    assert.ok(await exported({ 'match[]': 'filler{id=~"A.*"}' }));
    assert.ok(!(await site.historyFindings()).includes('history-full'));
  });

  it('says that a replaced store lacks older lines and samples', async () => {
    const span = { since_ms: Date.now() - 3_600_000, until_ms: Date.now() };
    const gaps = async (): Promise<string> => {
      const request = { name: 'quiet', until_ms: span.until_ms };
      const replies = [
        await site.operator.invoke(diagnosticsService.methods.searchLogs, request),
        await site.operator.invoke(seriesService.methods.querySeries, {
          kind: 'host',
          metrics: ['memory_bytes'],
          ...span,
        }),
      ];
      return JSON.stringify(replies.map((reply) => reply.gaps));
    };
    assert.doesNotMatch(await gaps(), /began empty/);
    await site.tepui('volumes', 'replace', 'history/store:0', '--yes');
    await until('both gaps are reported', async () => {
      assert.match(await gaps(), /log store began empty.*metrics store began empty/);
      return true;
    });
  });

  it('is uninstalled without a trace', async () => {
    await site.tepui('uninstall', 'history', '--volumes', '--yes');
    await until('no store is left', async () => !/^tepui_history_store_up/m.test(await site.metrics(host)));
    assert.deepEqual(await site.historyFindings(), []);
    assert.doesNotMatch(await site.tepui('secrets', 'list'), /history/);
  });
});
