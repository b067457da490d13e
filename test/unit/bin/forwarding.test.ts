import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { EXEC_HELPER_MAIN, SUPERVISOR_MAIN } from '../../../lib/agent/common/programs.js';

/** What the processes of 0.6.0 start by path, and what older task supervisors and their stored orders do. */
const RELEASED = [
  'bin/bundle/orchestrator.js',
  'bin/bundle/parser.js',
  'bin/bundle/resolver.js',
  'bin/tepui',
  'dist/lib/agent/data/backups/confine-main.js',
  'dist/lib/agent/data/backups/pause/main.js',
  'dist/lib/agent/data/backups/staging/main.js',
  'dist/lib/agent/data/leases/guard-main.js',
  'dist/lib/agent/gangs/launcher/main.js',
  'dist/lib/agent/holder/exec/main.js',
  'dist/lib/agent/holder/main.js',
  'dist/lib/agent/images/runtime/remove-main.js',
  'dist/lib/agent/images/runtime/start-main.js',
  'dist/lib/agent/network/containers/remount-main.js',
  'dist/lib/agent/tasks/fetcher/worker/main.js',
  'dist/lib/agent/tasks/supervisor/exec/main.js',
  'dist/lib/agent/tasks/supervisor/main.js',
  'dist/lib/cluster/zookeeper/kerberos/acceptor-main.js',
  'dist/lib/consensus/storage/leveldb/level-probe.js',
  'dist/lib/interfaces/cli/lock/watchdog-main.js',
  'dist/lib/platform/acme/client-main.js',
  'dist/lib/platform/acme/dns/rfc2136-main.js',
];

function hasSource(file: string): boolean {
  return existsSync(file.replace(/^dist\/(.*)js$/, '$1ts'));
}

/** The compiler leaves old output behind, so a file in dist counts only if it has a source, or forwards to one that has. */
function isCurrent(file: string): boolean {
  if (!existsSync(file)) return false;
  if (!file.startsWith('dist/') || hasSource(file)) return true;
  const target = /^import '(.*)';\n$/.exec(readFileSync(file, 'utf8'))?.[1];
  return target !== undefined && isCurrent(path.join(path.dirname(file), target));
}

describe('a build', () => {
  it('has a program at each path that a process of the previous release starts', () => {
    assert.deepEqual(
      RELEASED.filter((file) => !isCurrent(file)),
      [],
    );
  });

  it('gives task supervisors released paths that need no forwarding file, so that they survive a rollback and an upgrade', () => {
    for (const file of [SUPERVISOR_MAIN, EXEC_HELPER_MAIN].map((one) => path.relative('.', one)))
      assert.ok(RELEASED.includes(file) && hasSource(file), file);
  });
});
