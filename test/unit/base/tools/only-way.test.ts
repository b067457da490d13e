import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

const LIB = fileURLToPath(new URL('../../../../../lib', import.meta.url));
/** Commands, which a person watches and can interrupt, and the part of an upload that only clients run. */
const COMMANDS =
  /^(interfaces\/cli|programs\/(dev|setup))\/|^platform\/packages\/(registries|download-tools|micromamba)|^programs\/import\/key-stores|^protocol\/files\/work-tree/;
/** These may use `spawn` and `fork`, for what is not a tool. */
const STARTERS = [
  // Commands of users, with the limits that they chose.
  /^agent\/(tasks\/(checks\/|nested\/|supervisor\/spawn)|gangs\/launcher\/server|control\/host\/health-checks)/,
  // Servers.
  /^agent\/(network\/dns\/resolver\/launch|data\/leases\/guard-process)/,
  /^agent\/tasks\/(supervisor\/(launcher|standby)|isolation\/cgroups\/systemd)/,
  /^platform\/discovery\/balancer\//,
  // Tepui's own workers.
  /^agent\/(data\/backups\/(pause\/pause|staging\/copier)|tasks\/fetcher\/workers)/,
  /^programs\/node\/backups\/verify|^consensus\/storage\/leveldb\/level-marks/,
  /^cluster\/zookeeper\/kerberos\/acceptor-process/,
];

describe('the daemons', () => {
  it("run the host's tools only through lib/base/tools", () => {
    const files = fs.readdirSync(LIB, { recursive: true, encoding: 'utf8' });
    const offenders = files
      .filter((file) => file.endsWith('.ts') && !file.startsWith('base/tools/') && !COMMANDS.test(file))
      .filter((file) => {
        const text = fs.readFileSync(path.join(LIB, file), 'utf8');
        const names = /^import (?!type)([^;]*)'(node:)?child_process'/m.exec(text)?.[1];
        if (names === undefined) return false;
        return !STARTERS.some((starter) => starter.test(file));
      });
    assert.deepEqual(offenders, []);
  });
});
