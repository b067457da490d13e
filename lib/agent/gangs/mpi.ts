import fs from 'node:fs';
import path from 'node:path';
import { hasImage, type api } from '../../protocol/wire/index.js';
import { giveRoot } from '../common/confined/index.js';
import type { SpawnOrder } from '../tasks/supervisor/port.js';
import { SANDBOX } from '../common/names.js';
import type { Container, Isolator } from '../tasks/isolation/types.js';
import { SecretDirectories } from '../tasks/secrets/directories.js';
import { LauncherKeys } from './launcher-keys.js';
import type { Credential, RankLink } from './launcher/channel.js';
import { mpiFiles, mpiVariables, rankName } from './mpi-files.js';
import { portableNode } from './portable-node.js';

const CREDENTIAL = 'credential.json';
/** The directory inside a container with an image where the launcher's credential and Node are mounted. */
const IN_IMAGE = '/.tepui-mpi';

export interface MpiInstallation {
  readonly order: SpawnOrder;
  /** Defaults, which the variables in the job's spec override. */
  readonly variables: Readonly<Record<string, string>>;
  readonly files: readonly api.RewriteCallFile[];
}

/** Installs the MPI launcher and its credential in each rank's task. The ranks then connect directly, without the agent. */
export class MpiLaunchers implements Isolator {
  readonly keys: LauncherKeys;
  private readonly directories: SecretDirectories;

  constructor(meta: string) {
    this.keys = new LauncherKeys(path.join(meta, 'launcher.seed'));
    this.directories = new SecretDirectories(path.join(meta, 'launchers'));
  }

  recover(containers: readonly Container[]): void {
    const live = new Set(containers.map(({ id }) => id));
    for (const id of this.directories.list()) if (!live.has(id)) this.directories.remove(id);
  }

  async install(container: Container, order: SpawnOrder, mpi: api.MpiRelease): Promise<MpiInstallation> {
    const inImage = hasImage(container.task?.container);
    const node = inImage ? await portableNode(IN_IMAGE) : { mounts: [], argv: [process.execPath] };
    // The credential stays outside the sandbox, or anyone who may read the task's files could run commands in its ranks.
    const directory = this.directories.create(container.id);
    const file = path.join(directory, CREDENTIAL);
    fs.writeFileSync(file, JSON.stringify(this.credentialOf(container, mpi)), { mode: 0o400 });
    if (inImage) fs.chmodSync(file, 0o444);
    else {
      giveRoot(file, order);
      fs.chmodSync(directory, 0o711);
    }
    const sandbox = inImage ? SANDBOX : order.sandbox;
    const credential = inImage ? path.join(IN_IMAGE, CREDENTIAL) : file;
    const mounts = [...node.mounts, { source: file, target: credential, readOnly: true }];
    const graceSeconds = Number(container.task?.kill_policy?.grace_period?.nanoseconds ?? 0) / 1e9;
    const removal = { file: '/bin/rm', argv: ['rm', '-rf', directory], env: {} };
    return {
      order: {
        ...order,
        ...(inImage && { mounts: [...(order.mounts ?? []), ...mounts] }),
        afterExit: [...(order.afterExit ?? []), removal],
      },
      variables: mpiVariables(mpi, sandbox, graceSeconds),
      files: mpiFiles(mpi, { sandbox, credential, node: node.argv }),
    };
  }

  destroy(container: Container): void {
    if (container.held === true) this.directories.remove(container.id);
  }

  private credentialOf({ id }: Container, { rank, peers }: api.MpiRelease): Credential {
    const link = (listener: api.MpiReleasePeer, other: api.MpiReleasePeer): RankLink => ({
      name: rankName(listener.rank),
      address: listener.address,
      port: listener.port,
      secret: this.keys.sharedSecret(id, other.public_key),
    });
    const [first, ...others] = peers;
    if (rank === 0) return { launches: others.map((one) => link(one, one)) };
    return { serves: link(others[0]!, first!) };
  }
}
