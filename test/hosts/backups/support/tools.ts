// Installs the third-party programs for the tests of backups. Call `installTools` before `runInBox`, which has no
// network.
import { rclone } from '../../../../chaos/outside/s3.js';
import { condaPackage } from '../../../compat/frameworks/install.js';
import { debianPackages } from '../../../support/debian-packages.js';

/** Returns the directory of a restic that is newer than Debian's 0.14. */
export function laterResticDirectory(): string {
  return condaPackage('restic=0.18.1');
}

export function installTools(): void {
  debianPackages('restic', 'openssh-client');
  rclone();
  laterResticDirectory();
}
