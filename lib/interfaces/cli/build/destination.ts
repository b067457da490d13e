/** The registry that built images go to. */
import path from 'node:path';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { registriesService, type api } from '../../../protocol/wire/index.js';
import type { ClientFlags, Context } from '../context.js';
import type { CliIo } from '../io.js';
import { runTool, type Builder } from './builder.js';
import { pushArchive } from './push-archive.js';
import { digestOf, type RepositoryClient } from './registry-client.js';
import { checkRegistryName, repositoryName } from './registry-name.js';
import { RegistryRoute } from './registry-route.js';
import { RelayedClient } from './relayed-client.js';
import { LATEST } from './tags.js';

export interface Destination {
  /** `HOST[:PORT][/PATH]` */
  readonly name: string;
  /** Whether it is one of the cluster's registries. */
  readonly isOwn: boolean;
  /** The repository's full name, with the registry. */
  nameOf(repository: string): string;
  use<T>(wanted: RepositoryUse, work: (repository: ImageRepository) => Promise<T>): Promise<T>;
}

/** In the cluster's own registry, a repository belongs to the role of its service or job. */
export type RepositoryUse = Omit<api.OpenRepositoryRequest, 'address'>;

export interface ImageRepository {
  /** The tag's digest; null if there is no such tag. */
  find(tag: string): Promise<string | null>;
  /** Only the cluster's own registry has it. */
  listTags?(): Promise<string[]>;
  setTag(tag: string, digest: string): Promise<void>;
  /** Pushes the builder's image `NAME/REPOSITORY:latest` with these further tags, and resolves with its digest. */
  push(builder: Builder, tags: readonly string[], scratch: string): Promise<string>;
}

/** That of the flag, or of the context, or the only one that the cluster has. Null if there is none. Throws USAGE. */
export async function findDestination(
  context: Context<ClientFlags & { readonly registry?: string }>,
  operator: Operator,
): Promise<Destination | null> {
  const { methods } = registriesService;
  const { registries } = await operator.invoke(methods.listRegistries, {});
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
  return ownRegistry(operator, own.address, name.slice(address.length));
}

/** Its password stays in this process. */
function ownRegistry(operator: Operator, address: string, prefix: string): Destination {
  const name = address + prefix;
  let route: RegistryRoute | undefined;
  return {
    name,
    isOwn: true,
    nameOf: (repository) => `${name}/${repository}`,
    async use({ repository, role, claim }, work) {
      const target = { address, repository: `${prefix}/${repository}`.slice(1), role };
      const run = (client: RepositoryClient) => work(ownRepository(`${name}/${repository}`, client));
      const { login } = await operator.invoke(registriesService.methods.openRepository, { ...target, claim });
      if (login === undefined) return run(new RelayedClient(operator, target));
      route ??= new RegistryRoute(operator, login);
      return route.use(target.repository, run);
    },
  };
}

function ownRepository(name: string, client: RepositoryClient): ImageRepository {
  const setTag = async (tag: string, digest: string): Promise<void> => {
    const manifest = await client.manifest(digest);
    if (manifest === null)
      throw new TepuiError('BUILD_FAILED', `${name}@${digest} was pruned meanwhile; try again`);
    await client.putManifest(tag, manifest);
  };
  return {
    async find(tag) {
      const manifest = await client.manifest(tag);
      return manifest && digestOf(manifest);
    },
    listTags: () => client.tags(),
    setTag,
    async push(builder, tags, scratch) {
      const archive = path.join(scratch, 'image.tar');
      await builder.save(`${name}:${LATEST}`, archive);
      const digest = await pushArchive(client, LATEST, archive, scratch);
      for (const tag of tags) await setTag(tag, digest);
      return digest;
    },
  };
}

/** The host's tools have the user's login for it, as from `docker login`. */
function otherRegistry(name: string, io: CliIo): Destination {
  const nameOf = (repository: string): string => repositoryName(name, repository);
  return {
    name,
    isOwn: false,
    nameOf,
    use: ({ repository }, work) => work(otherRepository(nameOf(repository), io)),
  };
}

function otherRepository(name: string, io: CliIo): ImageRepository {
  // Docker pushes to loopback without TLS, and skopeo must be told to do the same.
  const withoutTls = (...sides: string[]): string[] =>
    /^(?:localhost|127(?:\.\d+){3}|\[::1\])[:/]/.test(name)
      ? sides.map((side) => `--${side}tls-verify=false`)
      : [];
  /** The output of the first tool that works; null if the image does not exist. */
  const run = async (skopeo: readonly string[], imagetools: readonly string[]): Promise<string | null> => {
    const faults: string[] = [];
    for (const [program, ...args] of [
      ['skopeo', ...skopeo],
      ['docker', 'buildx', 'imagetools', ...imagetools],
    ] as const) {
      const { stdout, fault } = await runTool(io, program, args, { timeoutMs: 60_000 });
      if (fault === null) return stdout;
      if (/manifest unknown|name unknown|\bnot found"?$/i.test(fault)) return null;
      const lacksBuildx =
        program === 'docker' && /unknown flag: --raw|not a docker command|unknown command/.test(fault);
      faults.push(`${program}: ${lacksBuildx ? 'its buildx plugin is not installed' : fault}`);
    }
    const advice = `cannot look up the pushes of ${name}; that needs skopeo or Docker's buildx, and a login on this computer, as from \`docker login\`. --build does without it`;
    throw new TepuiError('BUILD_FAILED', [advice, ...faults].join('\n       '));
  };
  return {
    async find(tag) {
      const image = `${name}:${tag}`;
      const manifest = await run(
        ['inspect', '--raw', ...withoutTls(''), `docker://${image}`],
        ['inspect', '--raw', image],
      );
      return manifest === null ? null : digestOf(Buffer.from(manifest));
    },
    async setTag(tag, digest) {
      const [from, to] = [`${name}@${digest}`, `${name}:${tag}`];
      await run(
        [
          'copy',
          '--all',
          '--preserve-digests',
          ...withoutTls('src-', 'dest-'),
          `docker://${from}`,
          `docker://${to}`,
        ],
        ['create', '--prefer-index=false', '--tag', to, from],
      );
    },
    async push(builder, tags, scratch) {
      const latest = `${name}:${LATEST}`;
      const digest = await builder.push(latest, scratch);
      for (const tag of tags) {
        await builder.run(['tag', latest, `${name}:${tag}`]);
        await builder.push(`${name}:${tag}`, scratch);
      }
      return digest;
    },
  };
}
