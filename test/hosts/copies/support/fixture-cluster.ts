import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { removeCopySetsOf } from '../../../../lib/agent/index.js';
import { debianPackages } from '../../../support/debian-packages.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { tepui } from '../../../support/tepui-process.js';
import { MixedCluster, WAIT_MS } from '../../../compat/upgrade/cluster.js';
import { ROOT } from '../../../compat/upgrade/release.js';
import { ReleasedVolumes } from './released-volumes.js';

export const ARCHIVE: string = path.join(ROOT, 'test/compat/upgrade/fixtures/0.3.0-copies.tar.xz');
/** The fixture's directory. Its stored data has absolute paths, so each run mounts its own directory here. */
export const DIR = '/tmp/tepui-fixture';
export const AGENTS: readonly string[] = ['a1', 'a2'];
/** The agents' configuration. It keeps the trash for ever, since the fixture's entries must not expire. */
export const AGENT_CONFIG: object = {
  listen: { copies: '127.0.0.1:0' },
  volumes: { trashMs: 1e12, trashMinFreeMb: 0 },
};

export interface FixtureCluster {
  readonly cluster: MixedCluster;
  readonly volumes: ReleasedVolumes;
  /** Returns what the master knows of the volumes without its agents. */
  state(): Promise<unknown>;
  close(): Promise<void>;
}

/** Prepares the fixture's cluster without starting a process. The caller must be in a mount namespace of its own. */
export async function fixtureCluster(program: string): Promise<FixtureCluster> {
  debianPackages('btrfs-progs', 'restic', 'xz-utils');
  const directory = tempDirectory();
  fs.chmodSync(directory.path, 0o711);
  fs.mkdirSync(DIR, { recursive: true });
  execFileSync('mount', ['--bind', directory.path, DIR]);
  const cluster = await MixedCluster.in(DIR, 1, { timeoutMs: WAIT_MS });
  const { operator, addresses } = cluster;
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await tepui(args, {
      program,
      env: { TEPUI_MASTERS: addresses.join(), TEPUI_TIMEOUT: '60s' },
    });
    assert.equal(code, 0, `tepui ${args.join(' ')}: ${stderr}`);
    return stdout;
  };
  return {
    cluster,
    volumes: new ReleasedVolumes({ dir: DIR, operator, tepui: run }),
    state: async () => ({
      volumes: (await operator.namedVolumes.list()).map(({ name, id, agentId, sizeMb, copies }) => ({
        name,
        id,
        agentId,
        sizeMb,
        set: copies ? [copies.setId, copies.epoch, copies.copies.map((one) => one.agentId)] : null,
      })),
      moves: (await operator.volumeData.moves('queue')).map(({ id, state, toAgentId }) => [
        id,
        state,
        toAgentId,
      ]),
    }),
    async close() {
      await cluster.stop();
      for (const id of AGENTS) await removeCopySetsOf(cluster.dataDir(id));
      execFileSync('umount', ['--lazy', DIR]);
      directory.remove();
    },
  };
}
