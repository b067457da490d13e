import assert from 'node:assert/strict';
import fs from 'node:fs';
import { parse } from 'yaml';
import { KEY_RULES } from '../../../lib/workloads/spec-files/compose/map/keys.js';
import { installCompose } from '../compose/compare.js';
import { installNetworkTools } from '../../hosts/root/network/run-suite.js';
import { debianPackages } from '../../support/debian-packages.js';
import { runNestedSuite } from '../../support/nested-suite.js';
import { PROJECTS } from './compose-sides.js';
import { installDocker } from './engine.js';

const SUITE = new URL('./compose-suite.js', import.meta.url);

function has(value: unknown, [step, ...rest]: readonly string[]): boolean {
  if (step === undefined) return true;
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(value).some(([key, one]) => (step === '*' || key === step) && has(one, rest));
}

describe('Compose projects beside those of a Docker engine', function () {
  this.timeout(1_200_000);

  it('have every key that is honoured or warned of, unless test/README.md leaves it out', () => {
    const files = ['keys/compose.yaml', 'keys/peer.yaml', 'outside/compose.yaml'].map((name): unknown =>
      parse(fs.readFileSync(new URL(name, PROJECTS), 'utf8')),
    );
    const leftOut = /^### Keys that are not compared with Docker$([^#]+)/m.exec(
      fs.readFileSync('test/README.md', 'utf8'),
    )![1]!;
    const missing = Object.values(KEY_RULES)
      .flat()
      .flatMap(({ keys, verdict }) => (verdict === 'error' ? [] : keys))
      .filter((key) => !files.some((file) => has(file, key.split('.'))))
      .filter((key) => ![key, ...key.split('.')].some((step) => leftOut.includes(`\`${step}\``)));
    assert.deepEqual(missing, []);
  });

  it('pass the tests of compose-suite.ts', async () => {
    installNetworkTools();
    debianPackages('gcc', 'libc6-dev', 'libcap2-bin');
    const env = { ...installDocker(), COMPOSE_PROGRAM: installCompose() };
    await runNestedSuite(SUITE, { timeoutMs: 400_000, env });
  });
});
