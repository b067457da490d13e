import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { libc } from '../../../common/platform/libc.js';
import { readLines } from '../../../common/platform/mounts.js';

const MOUNTINFO = '/proc/self/mountinfo';
const POLLPRI = 2;

/**
 * Notices the changes of the host's mounts that do not propagate into a view, which must then be made again. Under systemd
 * all mounts are shared, so there are none.
 */
export class HostMounts {
  private fd: number | undefined;
  private digest = '';

  /** Returns a digest of the mounts that are not shared. It costs one system call while nothing changes. */
  version(): string {
    if (this.fd !== undefined && libc('poll', Int32Array.of(this.fd, POLLPRI), 1, 0) === 0)
      return this.digest;
    this.fd ??= fs.openSync(MOUNTINFO, 'r');
    // Leave out containers' network namespaces, which come and go, and which a task opens before it enters its view.
    const lines = readLines(MOUNTINFO).filter((line) => !/ shared:\d+ | - nsfs /.test(line));
    return (this.digest = createHash('sha256').update(lines.join('\n')).digest('hex'));
  }

  close(): void {
    if (this.fd !== undefined) fs.closeSync(this.fd);
    this.fd = undefined;
  }
}
