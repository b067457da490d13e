// Runs the suites in the guest, as a unit of its systemd.
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import { fileURLToPath } from 'node:url';
import { runInBox } from '../images/box.js';
import type { Selection } from './image.js';

const SUITES: Readonly<Record<string, string>> = {
  systemd: './systemd-suite.js',
  limits: '../limits.test.js',
  'joined-limits': '../joined-limits.test.js',
  'out-of-memory': './out-of-memory-suite.js',
  usage: '../usage.test.js',
  views: '../team-views.test.js',
  images: '../images/agent-suite.js',
  'images-limits': '../images/limits-suite.js',
  'images-cluster': '../images/cluster-suite.js',
};

const { suites, grep } = JSON.parse(fs.readFileSync('/selection.json', 'utf8')) as Selection;
const mocha = [
  '/tepui/node_modules/mocha/bin/mocha.js',
  '--no-config',
  '--no-color',
  '--exit',
  '--require',
  '/tepui/dist/test/hosts/root/guest/early-errors.js',
  '--timeout',
  '600000',
  // Among several suites, a pattern may match nothing in some.
  ...(suites.length === 1 ? ['--fail-zero'] : []),
];

async function passes(suite: string): Promise<boolean> {
  const file = fileURLToPath(new URL(SUITES[suite] ?? suite, import.meta.url));
  const command = [process.execPath, ...mocha, ...(grep === undefined ? [] : ['--grep', grep]), file];
  if (suite.startsWith('images')) return (await runInBox(command)) === 0;
  return spawnSync('unshare', ['--mount', ...command], { stdio: 'inherit' }).status === 0;
}

console.log(
  `guest: Linux ${os.release()}, controllers: ${fs.readFileSync('/sys/fs/cgroup/cgroup.controllers', 'utf8')}`,
);
// The guest has no udev, which would load the module on demand.
spawnSync('modprobe', ['loop'], { stdio: 'inherit' });
const failed: string[] = [];
for (const suite of suites.length > 0 ? suites : Object.keys(SUITES))
  if (!(await passes(suite))) failed.push(suite);
const left = spawnSync('find', ['/sys/fs/cgroup', '-regex', '.*/tepui-[0-9a-f]*'], {
  encoding: 'utf8',
}).stdout;
if (left !== '') failed.push(`cgroups are left: ${left}`);
console.log(failed.length === 0 ? 'guest: passed' : `guest: failed: ${failed.join(', ')}`);
