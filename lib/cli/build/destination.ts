/** The registry that built images go to. */
import path from 'node:path';
import { TepuiError } from '../../base/index.js';
import type { Operator } from '../../client/index.js';
import { registriesService, type api } from '../../wire/index.js';
import type { ClientFlags, Context } from '../context.js';
import type { CliIo } from '../io.js';
import { runTool, type Builder } from './builder.js';
import { pushArchive } from './push-archive.js';
import { RegistryClient, digestOf } from './registry-client.js';
import { checkRegistryName } from './registry-name.js';

export const TAG = 'latest';

export interface Destination {
  /** `HOST[:PORT][/PATH]` */
  readonly name: string;
  /** The digest of the last push to a repository; null if there was none. */
  lastPushed(repository: string): Promise<string | null>;
  /** Pushes the builder's image `NAME/REPOSITORY:TAG`, and resolves with its digest. */
  push(builder: Builder, repository: string, scratch: string): Promise<string>;
}

/** That of the flag, or of the context, or the only one that the cluster has. Null if there is none. Throws USAGE. */
export async function findDestination(
  context: Context<ClientFlags & { readonly registry?: string }>,
  operator: Operator,
): Promise<Destination | null> {
  const { methods } = registriesService;
  const { registries } = await operator.invoke(methods.listRegistries, {}).catch((error: unknown) => {
    if (error instanceof TepuiError && error.code === 'UNSUPPORTED') return { registries: [] };
    throw error;
  });
  const addresses = registries.map(({ address }) => address);
  const named = context.flags.registry ?? context.savedRegistry;
  if (named === undefined && addresses.length > 1)
    throw new TepuiError(
      'USAGE',
      `the cluster has the registries ${addresses.join(' and ')}; choose one with \`tepui registries use ADDRESS\` or --registry`,
    );
  const name = named ?? addresses[0];
  if (name === undefined) return null;
  checkRegistryName(name);
  const [address = ''] = name.split('/');
  const own =
    registries.find((one) => one.address === address) ??
    registries.find((one) => one.former_addresses.includes(address));
  if (own === undefined) return otherRegistry(name, context.io);
  const login = await operator.invoke(methods.getRegistryLogin, { address: own.address });
  return ownRegistry(own.address + name.slice(address.length), login);
}

/** Its password stays in this process. */
function ownRegistry(name: string, login: api.RegistryLogin): Destination {
  const client = (repository: string): RegistryClient =>
    new RegistryClient(login, `${name}/${repository}`.slice(login.address.length + 1));
  return {
    name,
    async lastPushed(repository) {
      const manifest = await client(repository).manifest(TAG);
      return manifest && digestOf(manifest);
    },
    async push(builder, repository, scratch) {
      const archive = path.join(scratch, 'image.tar');
      await builder.save(`${name}/${repository}:${TAG}`, archive);
      return pushArchive(client(repository), TAG, archive, scratch);
    },
  };
}

/** The host's tools have the user's login for it, as from `docker login`. */
function otherRegistry(name: string, io: CliIo): Destination {
  return {
    name,
    async lastPushed(repository) {
      const image = `${name}/${repository}:${TAG}`;
      const faults: string[] = [];
      for (const [program, ...args] of [
        ['skopeo', 'inspect', '--raw', `docker://${image}`],
        ['docker', 'buildx', 'imagetools', 'inspect', '--raw', image],
      ] as const) {
        const { stdout, fault } = await runTool(io, program, args, { timeoutMs: 60_000 });
        if (fault === null) return digestOf(Buffer.from(stdout));
        if (/manifest unknown|name unknown|: not found$/i.test(fault)) return null;
        faults.push(`${program}: ${fault}`);
      }
      const advice = `cannot look up the last push of ${image}; that needs skopeo or Docker's buildx, and a login. --build does without it`;
      throw new TepuiError('BUILD_FAILED', [advice, ...faults].join('\n       '));
    },
    push: (builder, repository, scratch) => builder.push(`${name}/${repository}:${TAG}`, scratch),
  };
}
