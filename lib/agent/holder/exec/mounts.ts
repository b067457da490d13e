import { libc } from '../../platform/libc.js';
import type { Mount } from '../port.js';
import { step } from './step.js';

const CLONE_NEWNS = 0x20000;
const MS = { RDONLY: 1, NOSUID: 2, NODEV: 4, REMOUNT: 32, BIND: 0x1000, REC: 0x4000, SLAVE: 0x80000 };

export function bindAll(mounts: readonly Mount[]): void {
  step('create a mount namespace', () => {
    libc('unshare', CLONE_NEWNS);
    libc('mount', null, '/', null, MS.REC | MS.SLAVE, null);
  });
  for (const { source, target, readOnly } of mounts) {
    step(`mount ${source} at ${target}`, () => {
      libc('mount', source, target, null, MS.BIND | MS.REC, null);
      const flags = MS.REMOUNT | MS.BIND | MS.RDONLY | MS.NOSUID | MS.NODEV;
      if (readOnly) libc('mount', null, target, null, flags, null);
    });
  }
}
