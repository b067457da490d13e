import assert from 'node:assert/strict';
import { loadProjectText } from '../../../../../lib/workloads/spec-files/compose/load/index.js';
import type { Spec } from '../../../../../lib/workloads/spec/index.js';
import { composeSpecs, type ComposeAnswers } from '../../../../../lib/workloads/spec-files/read/index.js';

function map(
  keys: Record<string, object>,
  answers: ComposeAnswers = {},
): { specs: Spec[]; warnings: string } {
  const services = Object.fromEntries(
    Object.entries(keys).map(([key, one]) => [key, { image: 'app', ...one }]),
  );
  const text = JSON.stringify({ name: 'shop', services, secrets: { key: { external: true } } });
  const { loaded, warnings } = composeSpecs(loadProjectText('f', text), answers);
  return { specs: loaded.map(({ spec }) => spec), warnings: warnings.join('\n') };
}

const deployedAs = (specs: readonly Spec[]): ComposeAnswers => ({
  deployed: new Map(specs.map((one) => [one.name, one])),
});
const ONCE = { restart: 'no', command: 'run' };

describe("Compose's keys that tune a container", () => {
  const web = {
    pids_limit: 50,
    oom_score_adj: 9,
    uts: 'host',
    secrets: [{ source: 'key', uid: '7', mode: '0400' }],
  };

  it('become keys of the spec', () => {
    const { specs, warnings } = map({ web });
    const { maxPids, oomScoreAdj, useAgentHostname, secretPermissions } = specs[0]!;
    assert.deepEqual(
      [maxPids, oomScoreAdj, useAgentHostname, secretPermissions, warnings],
      [50, 9, true, { '/run/secrets/key': '7:0:0400' }, ''],
    );
  });

  it('give no protection at the cost of other tasks', () => {
    const { specs, warnings } = map({ web: { oom_score_adj: -500, pids_limit: -1 } });
    assert.deepEqual(specs, map({ web: {} }).specs);
    assert.match(warnings, /oom_score_adj: is ignored below 0/);
  });

  it('keep the proportions of cpu_shares, within the limit', () => {
    const cases = [
      { cpu_shares: 2 },
      { cpu_shares: 512 },
      { cpu_shares: 99_999 },
      { cpu_shares: 4096, cpus: 0.2 },
    ];
    assert.deepEqual(
      cases.map((one) => map({ one }).specs[0]!.cpus),
      [0.001, 0.05, 1, 0.2],
    );
  });

  it('do not run a deployed job again for its cpu_shares', () => {
    const { specs } = map({ seed: ONCE });
    assert.deepEqual(map({ seed: { ...ONCE, cpu_shares: 512 } }, deployedAs(specs)).specs, specs);
  });
});

describe('a Compose service with restart: "no"', () => {
  const kindOf = (keys: Record<string, object>, answers?: ComposeAnswers): string =>
    map(keys, answers).specs[0]!.kind;

  it('is no job if it looks like a worker', () => {
    const assets = { ...ONCE, stop_grace_period: '3s' };
    assert.equal(kindOf({ celery_worker: ONCE }), 'service');
    assert.equal(kindOf({ css: { ...ONCE, command: 'tailwindcss --watch' } }), 'service');
    assert.equal(kindOf({ assets, web: { restart: 'no', ports: ['80:80'] } }), 'service');
    assert.equal(kindOf({ assets, web: { ports: ['80:80'] } }), 'job');
    assert.equal(kindOf({ 'init-worker': ONCE }), 'job');
  });

  it('stays a job if it is deployed as one', () => {
    const { specs } = map({ worker: { ...ONCE, 'x-tepui': { kind: 'job' } } });
    assert.equal(kindOf({ worker: ONCE }, deployedAs(specs)), 'job');
  });
});
