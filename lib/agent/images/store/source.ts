import { createHash } from 'node:crypto';
import { registryTokenExpiryMs } from '../../../base/primitives/index.js';
import type { ValidatedContainer, api } from '../../../protocol/wire/index.js';
import type { ContainerSettings } from '../../common/container-settings.js';

/** Where and how an image is pulled. */
export interface ImageSource {
  readonly registry: string;
  /** The repository's name, including the registry. */
  readonly repository: string;
  /** The repository with a tag or a digest. */
  readonly name: string;
  /** The registry login, as `user:password` in base64. */
  readonly auth: string | undefined;
  /** The role of the task that wants the image. It selects the login from `tepui registries add`; without it none is used. */
  readonly role?: string | undefined;
  /** The user name of the role's login from `tepui registries add`, if the pull uses that login. */
  readonly loginUser?: string;
  /** When the role's login expires, if it is a token. A token that states no expiry counts as expired, since it may be. */
  readonly loginExpiresMs?: number | null;
  readonly insecure: boolean;
  /** A CA certificate, as PEM, that this pull trusts besides the host's CAs. */
  readonly ca?: string;
  /** The image's key in the cache. It hashes any password that the framework gave, so only that password finds the image. */
  readonly key: string;
  /**
   * The name of the layer storage to use. Any manifest that names a stored layer gets that layer, so layers pulled with
   * a framework's password are shared only within their repository, to which the registry controls access.
   */
  readonly scope: string;
  /** Returns the cache key that the image would have if it were named by this digest. */
  keyOf(digest: string): string;
  /** Set if the name has a digest. `tagKey` is the cache key of its tag, whose pull may have stored the same image. */
  readonly pinned?: { readonly digest: string; readonly tagKey: string };
}

const DOCKER_HUB = 'docker.io';

export function imageSourceOf(
  { image, auths }: ValidatedContainer,
  settings: ContainerSettings,
  role?: string,
): ImageSource {
  const registry = canonical(image.registry ?? settings.defaultRegistry);
  const prefix = registry === DOCKER_HUB && !image.path.includes('/') ? 'library/' : '';
  const repository = `${registry}/${prefix}${image.path}`;
  const name = image.digest === undefined ? `${repository}:${image.tag}` : `${repository}@${image.digest}`;
  const {
    username,
    password,
    insecure = false,
  } = settings.registries.find(({ host }) => canonical(host) === registry) ?? {};
  const own = Object.entries(auths).find(([key]) => canonical(key) === registry)?.[1];
  const configured =
    username === undefined ? undefined : Buffer.from(`${username}:${password}`).toString('base64');
  const keyOfName = (one: string): string => sha256(`${one}\0${own ?? ''}`);
  const tagKey = keyOfName(`${repository}:${image.tag}`);
  return {
    registry,
    repository,
    name,
    auth: own ?? configured,
    role,
    insecure,
    key: keyOfName(name),
    scope: own === undefined ? 'shared' : sha256(repository),
    keyOf: (digest) => keyOfName(`${repository}@${digest}`),
    ...(image.digest !== undefined && { pinned: { digest: image.digest, tagKey } }),
  };
}

/**
 * Returns whether the agent's configuration has an entry for the registry. Such an entry overrides the cluster's login.
 */
export function isConfigured({ registry }: ImageSource, { registries }: ContainerSettings): boolean {
  return registries.some(({ host }) => canonical(host) === registry);
}

/**
 * Adds a login to the source, and uses the login's address, in case the registry has moved. The cache keys do not
 * change.
 */
function withLogin(source: ImageSource, login: api.RegistryLogin | undefined): ImageSource {
  if (login === undefined) return source;
  const { address, ca, username, password } = login;
  const auth = source.auth ?? Buffer.from(`${username}:${password}`).toString('base64');
  const atAddress = (name: string): string => address + name.slice(source.registry.length);
  return {
    ...source,
    registry: address,
    repository: atAddress(source.repository),
    name: atAddress(source.name),
    auth,
    ...(ca !== '' && { ca }),
  };
}

/** Adds the login for the cluster's own registry. All teams' images are there, so layers are shared only within a role. */
export function withClusterLogin(source: ImageSource, login: api.RegistryLogin | undefined): ImageSource {
  if (login === undefined) return source;
  const scope = sha256(source.role ? `role\0${source.role}` : source.repository);
  return { ...withLogin(source, login), scope };
}

/**
 * Adds a role's login from `tepui registries add`, and gives it separate cache keys and layers. Roles without a login
 * get separate keys too, since the cache may have images from a time when the host itself had a login.
 */
export function withRoleLogin(source: ImageSource, login: api.RegistryLogin | undefined): ImageSource {
  if (login === undefined) return source;
  const separate = (key: string): string => sha256(`${key}\0${login.cache_id}`);
  const { pinned } = source;
  return {
    ...(login.username === ''
      ? { ...source, ...(login.ca !== '' && { ca: login.ca }) }
      : {
          ...withLogin(source, login),
          scope: separate('layers'),
          loginUser: login.username,
          loginExpiresMs: registryTokenExpiryMs(login, 0),
        }),
    key: separate(source.key),
    keyOf: (digest) => separate(source.keyOf(digest)),
    ...(pinned !== undefined && { pinned: { ...pinned, tagKey: separate(pinned.tagKey) } }),
  };
}

export function mayHaveExpired({ loginExpiresMs }: ImageSource): boolean {
  return (loginExpiresMs ?? Infinity) <= Date.now();
}

export function sha256(data: string | Buffer): string {
  return createHash('sha256').update(data).digest('hex');
}

/** Returns a registry's host name. The keys of a Docker `config.json` may be URLs, and Docker Hub has three names. */
function canonical(registry: string): string {
  const [host = ''] = registry.replace(/^https?:\/\//, '').split('/');
  return host.replace(/^(index|registry-1)\.docker\.io$/, DOCKER_HUB);
}
