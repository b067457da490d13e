// Stand-ins for the official images of the history stores: the same versions and entrypoints, and nothing else.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { BRIDGE_ADDRESS } from '../../../../chaos/hosts/host.js';
import { runTool } from '../../../compat/frameworks/install.js';
import { debianPackages } from '../../../support/debian-packages.js';
import { eventually } from '../../../support/eventually.js';
import { TIMEOUT_MS, Program } from '../../../support/program.js';
import { PROGRAMS, storeImages } from '../../../../chaos/software/history-stores.js';

const MIRRORS = '/etc/containers/registries.conf.d';

/** Returns an OCI layout with a tag for each program. */
export function buildStoreImages(): string {
  debianPackages('umoci', 'skopeo', 'docker-registry');
  return storeImages();
}

/** Serves the layout as docker.io to the hosts that boot afterwards. It needs `runInBox` and `createBridge`. */
export async function serveStoreImages(layout: string, directory: string): Promise<Program> {
  assert.equal(process.env['IN_BOX'], '1', 'this process is in no box');
  const [addr, config] = [`${BRIDGE_ADDRESS}:5000`, path.join(directory, 'hub.yml')];
  const storage = { filesystem: { rootdirectory: path.join(directory, 'hub') } };
  fs.writeFileSync(config, stringify({ version: '0.1', storage, http: { addr }, log: { level: 'error' } }));
  const registry = new Program('docker-registry', ['serve', config]);
  await eventually(() => fetch(`http://${addr}/v2/`), TIMEOUT_MS, 'the registry listens', 100);
  for (const [name, { tag }] of Object.entries(PROGRAMS)) {
    const target = `docker://${addr}/victoriametrics/${name}:${tag}`;
    runTool('skopeo', ['copy', '-q', '--dest-tls-verify=false', `oci:${layout}:${name}`, target]);
  }
  runTool('mount', ['-t', 'tmpfs', 'tmpfs', MIRRORS]);
  fs.writeFileSync(
    `${MIRRORS}/hub.conf`,
    `[[registry]]\nprefix="docker.io"\nlocation="${addr}"\ninsecure=true\n`,
  );
  return registry;
}
