import { createHash } from 'node:crypto';
import { registryTokenExpiryMs } from '../../../base/primitives/index.js';
import type { ValidatedContainer, api } from '../../../protocol/wire/index.js';
import type { ContainerSettings } from '../../common/container-settings.js';

/** Where and how an image is pulled. */
export interface ImageSource {
  readonly registry: string;
  /** With the registry. */
  readonly repository: string;
  /** The repository with a tag or a digest. */
  readonly name: string;
  /** `user:password` as base64. */
  readonly auth: string | undefined;
  /** The role that wants the image. Without one, it gets no login of `tepui registries add`. */
  readonly role?: string | undefined;
  /** The user of that login, if it is used. */
  readonly loginUser?: string;
  /** If that login is a token: its expiry. A token that states no time may have expired at any time, so this is long past. */
  readonly loginExpiresMs?: number | null;
  readonly insecure: boolean;
  /** Trusted for this pull besides the host's CAs, as PEM. */
  readonly ca?: string;
  /** Its key in the cache. What one framework's password pulled is not found without that password. */
  readonly key: string;
  /**
   * The images with which it shares layers. Any manifest that names a stored layer gets that layer, so what a
   * framework's password pulled is shared only within its repository, to which the registry controls access.
   */
  readonly scope: string;
  /** Its key, had it been named by this digest. */
  keyOf(digest: string): string;
  /** For a name with a digest: that, and the key of its tag, which may have brought the same image. */
  readonly pinned?: { readonly digest: string; readonly tagKey: string };
}

const DOCKER_HUB = 'docker.io';

export function sourceOf(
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

/** The agent's own entry for a registry goes before the cluster's. */
export function isConfigured({ registry }: ImageSource, { registries }: ContainerSettings): boolean {
  return registries.some(({ host }) => canonical(host) === registry);
}

/** The login of a registry that has moved has its present address. The keys in the cache stay those of the image's name. */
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

/** The cluster's own registry has the images of all teams, so only images that one role runs share their layers. */
export function withClusterLogin(source: ImageSource, login: api.RegistryLogin | undefined): ImageSource {
  if (login === undefined) return source;
  const scope = sha256(source.role ? `role\0${source.role}` : source.repository);
  return { ...withLogin(source, login), scope };
}

/**
 * Each login of `tepui registries add` has its own names and layers in the cache. Roles without a login have their own
 * names too, since the cache may have images from a time when the host itself had a login.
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

/** The keys of a Docker `config.json` may be URLs, and Docker Hub has three names. */
function canonical(registry: string): string {
  const [host = ''] = registry.replace(/^https?:\/\//, '').split('/');
  return host.replace(/^(index|registry-1)\.docker\.io$/, DOCKER_HUB);
}
