import fs from 'node:fs';
import path from 'node:path';
import { enterOwnMountNamespace, mountInto } from '../../confined/index.js';
import type { Mount } from '../port.js';
import { step } from './step.js';

export function bindAll(mounts: readonly Mount[], sandbox: string): void {
  step('create a mount namespace', enterOwnMountNamespace);
  for (const { source, target, readOnly } of mounts)
    step(`mount ${source} at ${target}`, () => mountInto(source, resolveTarget(target, sandbox), readOnly));
}

/** Resolves the host's own links, such as /etc/resolv.conf, and none in the sandbox. */
function resolveTarget(target: string, sandbox: string): string {
  const relative = path.relative(sandbox, target);
  return relative.split('/')[0] === '..'
    ? fs.realpathSync(target)
    : path.join(fs.realpathSync(sandbox), relative);
}
