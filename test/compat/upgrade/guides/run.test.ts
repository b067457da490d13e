import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import path from 'node:path';
import { debianPackages } from '../../../support/debian-packages.js';
import { blocksOf } from '../../../support/document.js';
import { suiteOffset } from '../../../support/suite-offset.js';
import { ROOT } from '../release.js';
import { MANUAL_0_2 } from './manual-0.2.js';
import { MANUAL_0_3 } from './manual-0.3.js';
import { MANUAL_0_4 } from './manual-0.4.js';
import { releasedPages, shellCommands } from './pages.js';
import { MOVED_EXAMPLES, REASONS, findStep, namesMovedExample, type Manual } from './plans.js';
import { Reader } from './reader.js';

function commandTests({ commit, plans, leftOut, successors, expected }: Manual): void {
  const pages = releasedPages(commit);
  const offset = suiteOffset(3, 2);

  before(() => debianPackages('haproxy', 'curl', 'bind9-dnsutils', 'openssl', 'python3', 'restic'));

  for (const page of pages) {
    const plan = plans[page.name];
    if (plan === undefined) continue;
    it(`work without a terminal: ${page.name}`, async () => {
      const reader = new Reader(offset());
      try {
        await reader.follow(page, plan);
      } finally {
        await reader.close();
      }
    });
  }

  it('are each run, or left out for a reason', () => {
    const counts: Record<string, number> = {};
    for (const { name, commands } of pages) {
      const [plan, successor] = [plans[name], successors[name]];
      const current =
        successor === undefined ? [] : blocksOf(path.join(ROOT, successor)).flatMap(shellCommands);
      for (const { line } of commands) {
        const ofPage = namesMovedExample(line) ? REASONS.moved : leftOut[name];
        const fate = plan === undefined ? ofPage : (findStep(plan, line).leftOut ?? 'run');
        assert.ok(fate !== undefined, `${name} has no plan`);
        if (fate === REASONS.unchanged)
          assert.ok(
            current.some((one) => one.line === line),
            `${successor} no longer has: ${line}`,
          );
        counts[fate] = (counts[fate] ?? 0) + 1;
      }
    }
    assert.deepEqual(counts, expected.fates);
    for (const file of Object.values(MOVED_EXAMPLES)) assert.ok(existsSync(path.join(ROOT, file)), file);
  });
}

for (const manual of [MANUAL_0_2, MANUAL_0_3, MANUAL_0_4])
  describe(`the commands in the manual of release ${manual.version}`, () => commandTests(manual));
