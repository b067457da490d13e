import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { HealthChecks, runCommand } from '../../../../lib/agent/control/host/health-checks.js';
import { scrubbedJson, shellWord, type MemberId } from '../../../../lib/base/primitives/index.js';
import { nagiosReport } from '../../../../lib/interfaces/cli/nagios.js';
import { fileLogger } from '../../../../lib/programs/node/logging.js';
import { certificateFindings } from '../../../../lib/platform/observe/doctor/hosts.js';
import {
  peerFindings,
  quorumFindings,
  skewFindings,
} from '../../../../lib/platform/observe/doctor/masters.js';
import type { SurveyedMaster } from '../../../../lib/platform/observe/doctor/survey.js';
import { eventOf } from '../../../../lib/platform/observe/timeline/event.js';
import { TimelineHistory, KEPT } from '../../../../lib/platform/observe/timeline/history.js';
import type { ReplicaStatus } from '../../../../lib/consensus/replica/index.js';
import { FINDING_CODES } from '../../../../lib/protocol/wire/index.js';
import { Harness } from '../../interfaces/cli/harness.js';
import { VirtualWorld } from '../../client/world.js';
import { withDirectory } from '../../consensus/storage/helpers.js';
import { quiet } from '../../../support/quiet.js';

const DAY_MS = 86_400_000;

describe('a log file', () => {
  it('is rotated at its size, keeps its newest files, and loses no line between them', () =>
    withDirectory((directory) => {
      const logger = fileLogger(directory, 'info', {}, { maxFileMb: 0.01, maxFiles: 3 });
      for (let n = 0; n < 1000; n++) logger.info({ n }, 'line');
      const names = readdirSync(directory).sort().reverse();
      assert.deepEqual(names, ['log.jsonl.2', 'log.jsonl.1', 'log.jsonl']);
      for (const name of names) assert.ok(statSync(`${directory}/${name}`).size <= 0.01 * 2 ** 20);
      const lines = names.flatMap((name) =>
        readFileSync(`${directory}/${name}`, 'utf8').trimEnd().split('\n'),
      );
      assert.deepEqual(
        lines.map((line) => (JSON.parse(line) as { n: number }).n),
        lines.map((_, i) => 1000 - lines.length + i),
      );
      return Promise.resolve();
    }));
});

describe('the scrubbing of a support bundle', () => {
  for (const [what, value] of Object.entries({
    'a token': 'refused tepui_0123456789ab_c0ffee00c0ffee00',
    'a join token': 'tepui_agent_0123456789ab_00_c0ffee',
    'a bearer header': 'Bearer c0ffee-and-more',
    'a password in a URL': 'cannot fetch https://me:c0ffee@host/x',
    'the query of a URL': 'https://host/x?X-Amz-Signature=c0ffee failed',
    'a file in a data URI': 'data:;base64,c0ffee',
    'a private key': '-----BEGIN PRIVATE KEY-----\nc0ffee\n-----END PRIVATE KEY-----',
    'an environment': { task: { env: { A: 'c0ffee' } } },
    "a health check's command": { healthChecks: { db: { command: 'mysql -pc0ffee' } } },
  })) {
    it(`takes out ${what}`, () => assert.doesNotMatch(scrubbedJson(value), /c0ffee/));
  }

  it('keeps addresses, ids and numbers', () => {
    const line = { url: 'http://h1:5050/x', taskId: 'web.c0ffee', maxTokens: 5 };
    assert.equal(scrubbedJson(line), JSON.stringify(line));
  });
});

describe("a host's health check", () => {
  const settings = { command: '', intervalMs: 1000, timeoutMs: 60_000, failures: 3, successes: 2 };

  it('counts its first result at once, and later ones only in a row', async () => {
    const world = new VirtualWorld();
    const results = Array.from('FpFppFFpFFFp');
    let verdicts = '';
    const run = (): Promise<string | null> => {
      verdicts += checks.report().checked ? String(checks.report().failing.length) : '?';
      return Promise.resolve(results.shift() === 'F' ? 'exit 1' : null);
    };
    const checks: HealthChecks = new HealthChecks({
      checks: { a: settings },
      run,
      timers: world.timers,
      logger: quiet,
      changed: () => undefined,
    });
    checks.start();
    while (results.length > 0) await world.advance(1000);
    assert.equal(verdicts.slice(0, 12), '?11110000001');
  });

  it('fails with its exit code and its first line, or when it takes too long', async () => {
    assert.equal(
      await runCommand({ ...settings, command: 'echo; echo no disk; echo more; exit 2' }),
      'exit 2: no disk',
    );
    assert.equal(
      await runCommand({ ...settings, command: 'sleep 100', timeoutMs: 100 }),
      'no result within 0.1 s',
    );
  });

  it('passes without waiting for what it left in the background', async () => {
    assert.equal(await runCommand({ ...settings, command: 'sleep 1000 &' }), null);
  });
});

describe('the history of events', () => {
  it("keeps an agent's events through any number of launches, and says since when it is complete", () => {
    const history = new TimelineHistory(0);
    history.add(eventOf({ kind: 'agent', id: 'a', name: 'a' }, ['registered', ''], 1, 1));
    for (let n = 2; n < KEPT.routine + 12; n++)
      history.add(eventOf({ kind: 'task', id: 't', name: 't' }, ['launched', ''], n, n));
    const all = history.newest(() => true);
    assert.deepEqual(
      [all.length, all[0]!.kind, all[1]!.timeMs, history.completeSinceMs],
      [KEPT.routine + 1, 'agent', 12, 11],
    );
  });
});

describe('the doctor', () => {
  const master = (n: number, roundTripMs: number | null, offsetMs = 0): SurveyedMaster => ({
    id: `m${n}` as MemberId,
    voter: true,
    connected: roundTripMs !== null,
    release: '1',
    probe: roundTripMs === null ? null : { roundTripMs, offsetMs },
    report: null,
  });
  const status = {
    leader: 'm1',
    self: { memberId: 'm1', release: '1' },
    awaited: [],
  } as unknown as ReplicaStatus;
  const brief = (findings: readonly { code: string; severity: string; subject: string }[]): string[] =>
    findings.map(({ code, severity, subject }) => `${severity} ${code} ${subject}`.trim());

  it('warns of one master of five that is down, and of a lone master', () => {
    assert.deepEqual(
      brief(
        quorumFindings(
          [1, 2, 3, 4, 5].map((n) => master(n, n === 5 ? null : 1)),
          status,
        ),
      ),
      ['warning master-down m5'],
    );
    assert.deepEqual(brief(quorumFindings([master(1, 0)], status)), ['warning thin-quorum']);
    assert.equal(quorumFindings([master(1, 0)], status)[0]!.command, 'tepui join-tokens create host');
  });

  it('names the master that writes wait for, and advises to start or remove it', () => {
    const waiting = { ...status, awaited: ['m3'] } as unknown as ReplicaStatus;
    const findings = quorumFindings([master(1, 0), master(2, 1), master(3, null)], waiting);
    assert.deepEqual(
      findings.map(({ code, summary, command }) => [code, summary, command]),
      [['writes-wait', 'Writes wait for m3', 'tepui members remove m3']],
    );
  });

  it('advises to remove a dead master whose successor has joined', () => {
    const commandAmong = (...ids: number[]): string =>
      quorumFindings(
        ids.map((n) => master(n, n === 2 ? null : 1)),
        status,
      )[0]!.command;
    assert.equal(commandAmong(1, 2, 3), 'tepui members replace m2');
    assert.equal(commandAmong(1, 2, 3, 4), 'tepui members remove m2');
  });

  it('blames the master that it runs on if all others seem skewed or far', () => {
    const masters = [master(1, 0), master(2, 300, 5000), master(3, 300, 5010)];
    assert.deepEqual(brief([...skewFindings(masters), ...peerFindings(masters, 'm1', 100)]), [
      'warning clock-skew m1',
      'warning slow-peer m1',
    ]);
  });

  it('rates a certificate by the share of its life that is left', () => {
    const HOUR_MS = DAY_MS / 24;
    const severities = (lifeMs: number, renewed: boolean, ...left: number[]): string[] => {
      const certificates = [{ file: '', from_ms: renewed ? -HOUR_MS : 0, until_ms: lifeMs, renewed }];
      const facts = { release: '', disk_bytes: 0, disk_free_bytes: 0, certificates };
      const host = { kind: 'agent', id: 'a', name: 'a' } as const;
      return left.map(
        (share) => certificateFindings(host, facts, lifeMs * (1 - share))[0]?.severity ?? 'none',
      );
    };
    for (const renewed of [true, false])
      for (const lifeMs of [60_000, DAY_MS])
        assert.deepEqual(severities(lifeMs, renewed, 1, 0.4, 0.2, 0.05, -1), [
          'none',
          'none',
          'warning',
          'critical',
          'critical',
        ]);
    assert.deepEqual(severities(100 * DAY_MS, false, 0.31, 0.29, 0.04, 0.02), [
      'none',
      'warning',
      'warning',
      'critical',
    ]);
  });

  it('quotes a name so that a shell reads it as one word', () => {
    const name = `it's $(a) "b" ;`;
    assert.equal(execFileSync('sh', ['-c', `printf %s ${shellWord(name)}`], { encoding: 'utf8' }), name);
  });

  it("keeps a name out of Nagios's performance data", () => {
    const harness = new Harness();
    const finding = {
      code: 'c',
      severity: 'warning',
      subject_kind: '',
      subject: '',
      summary: 'a|x=1\nb',
      evidence: ['|'],
      remedy: '',
      command: '|',
    };
    assert.equal(nagiosReport(harness.io, { findings: [finding], measurements: [], master: 'm1' }), 1);
    assert.match(harness.out, /^TEPUI WARNING - [^|\n]+ \| critical=0 warnings=1\n[^|\n]+\n$/);
  });

  it('is critical to Nagios when no master answers, and unknown when it is called wrongly', async () => {
    const harness = new Harness();
    for (const address of harness.env['TEPUI_MASTERS']!.split(','))
      harness.group.network.conditions.set(address, 'refusing');
    assert.equal((await harness.run('doctor', '--nagios')).exitCode, 2);
    assert.equal((await harness.run('doctor', '--nagios', '--ignore', 'typo')).exitCode, 3);
    assert.match(
      harness.out,
      /^TEPUI CRITICAL - .*\nTEPUI UNKNOWN - --ignore: no finding has the code "typo"/,
    );
  });

  it('has a row in its page for each finding', () => {
    const page = readFileSync(new URL('../../../../../docs/operations/doctor.md', import.meta.url), 'utf8');
    assert.deepEqual(
      Array.from(page.matchAll(/^\| `([a-z-]+)`/gm), ([, code]) => code),
      FINDING_CODES,
    );
  });
});
