import fs from 'node:fs';
import path from 'node:path';
import { enterOwnMountNamespace, mountInto, mountOverName } from '../../../common/confined/index.js';
import type { BindMount } from '../port.js';
import { step } from './step.js';

/** This path is often a link to a file that systemd-resolved replaces, and the kernel drops mounts on a replaced file. */
const RESOLVER_FILE = '/etc/resolv.conf';

export function bindAll(mounts: readonly BindMount[], sandbox: string): void {
  step('create a mount namespace', enterOwnMountNamespace);
  for (const { source, target, readOnly } of mounts)
    step(`mount ${source} at ${target}`, () =>
      target === RESOLVER_FILE && readOnly
        ? mountOverName(source, target)
        : mountInto(source, resolveTarget(target, sandbox), readOnly),
    );
}

/** Resolves the links in a mount's target, except for those inside the sandbox, which a task may have made. */
function resolveTarget(target: string, sandbox: string): string {
  const relative = path.relative(sandbox, target);
  return relative.split('/')[0] === '..'
    ? fs.realpathSync(target)
    : path.join(fs.realpathSync(sandbox), relative);
}
