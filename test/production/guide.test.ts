import { rclone } from '../backups/support/tools.js';
import { debianPackages } from '../support/debian-packages.js';
import { installPebble } from '../support/pebble.js';
import { runProductionSuite } from './run-suite.js';

describe('the way from three hosts to production', () => {
  it('passes the tests of guide-suite.ts', () => {
    rclone();
    installPebble();
    debianPackages('tcpdump');
    return runProductionSuite(new URL('./guide-suite.js', import.meta.url));
  });
});
