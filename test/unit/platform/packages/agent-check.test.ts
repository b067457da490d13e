import assert from 'node:assert/strict';
import {
  agentCheckOf,
  type PackageInstallation,
  type PackageNeeds,
} from '../../../../lib/platform/packages/index.js';

function faultFor(file: string): string {
  const installation = {
    name: 'kafka',
    params: { role: 'kafka', user: '', constraints: [], javaHome: '' },
    archives: { kafka: { uri: `${file}#sha256=00` } },
  } as unknown as PackageInstallation;
  const needs = { programs: [], allowRoot: true } as unknown as PackageNeeds;
  return [...agentCheckOf(installation, needs)!.faults.values()].join();
}

describe("the check of an installation's agents", () => {
  it("says that an archive in the host's temporary directories is out of sight", () => {
    for (const file of ['/tmp/a.tar', '/var/tmp/a.tar']) assert.match(faultFor(file), /has its own \/tmp/);
    assert.match(faultFor('/srv/tmp/a.tar'), /^cannot read \/srv\/tmp\/a.tar\. Put the archive/);
  });
});
