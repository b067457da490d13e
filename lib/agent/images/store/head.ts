// Resolves a tag to a digest with a HEAD request. skopeo can only GET the manifest, which Docker Hub counts as a pull.
import { once } from 'node:events';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { homedir } from 'node:os';
import path from 'node:path';
import type { ImageSource } from './source.js';

const ACCEPT = [
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
].join(', ');
const LIMIT_MS = 5000;
const MAX_TOKEN_BYTES = 1 << 16;

/**
 * Resolves the image's digest with a HEAD request. Returns undefined on any failure; the caller then asks skopeo, which
 * knows more logins and CAs, and explains errors.
 */
export async function headDigest(source: ImageSource, signal: AbortSignal): Promise<string | undefined> {
  const late = new AbortController();
  const timer = setTimeout(() => late.abort(), LIMIT_MS);
  const either = AbortSignal.any([signal, late.signal]);
  try {
    if (isRerouted()) return undefined;
    return await ask('https', source, either).catch(() =>
      source.insecure ? ask('http', source, either) : undefined,
    );
  } catch {
    return undefined;
  } finally {
    clearTimeout(timer);
  }
}

/** Returns whether the host has a proxy, or settings that mirror or block registries. Only skopeo follows those. */
function isRerouted(): boolean {
  const isSet = ([name, value]: [string, string | undefined]): boolean =>
    /^(https?_proxy|CONTAINERS_REGISTRIES_CONF)$/i.test(name) && value !== '';
  const files = ['/etc/containers', path.join(homedir(), '.config/containers')].flatMap((directory) => {
    const dropIns = path.join(directory, 'registries.conf.d');
    const names = fs.existsSync(dropIns) ? fs.readdirSync(dropIns) : [];
    return [path.join(directory, 'registries.conf'), ...names.map((name) => path.join(dropIns, name))];
  });
  return (
    Object.entries(process.env).some(isSet) ||
    files.some((file) => fs.existsSync(file) && /^\s*\[+\s*registr/m.test(fs.readFileSync(file, 'utf8')))
  );
}

async function ask(scheme: string, source: ImageSource, signal: AbortSignal): Promise<string | undefined> {
  const { registry, repository, name } = source;
  const host = registry === 'docker.io' ? 'registry-1.docker.io' : registry;
  const url = new URL(
    `${scheme}://${host}/v2/${pathOf(source)}/manifests/${name.slice(repository.length + 1)}`,
  );
  const head = async (headers: http.OutgoingHttpHeaders): Promise<http.IncomingMessage> =>
    (await send(url, source, { method: 'HEAD', headers: { accept: ACCEPT, ...headers }, signal })).resume();
  let reply = await head({});
  if (reply.statusCode === 401)
    reply = await head(await authorize(reply.headers['www-authenticate'] ?? '', source, signal));
  const digest = String(reply.headers['docker-content-digest']);
  return reply.statusCode === 200 && /^sha256:[0-9a-f]{64}$/.test(digest) ? digest : undefined;
}

async function authorize(
  challenge: string,
  source: ImageSource,
  signal: AbortSignal,
): Promise<http.OutgoingHttpHeaders> {
  const basic = source.auth === undefined ? {} : { authorization: `Basic ${source.auth}` };
  if (!/^bearer /i.test(challenge)) return basic;
  const url = new URL(/realm="([^"]*)"/.exec(challenge)?.[1] ?? '');
  const service = /service="([^"]*)"/.exec(challenge)?.[1];
  if (service !== undefined) url.searchParams.set('service', service);
  url.searchParams.set('scope', `repository:${pathOf(source)}:pull`);
  let body = '';
  for await (const chunk of await send(url, source, { headers: basic, signal })) {
    body += String(chunk);
    if (body.length > MAX_TOKEN_BYTES) throw new Error('the token is too long');
  }
  const granted = JSON.parse(body) as { token?: string; access_token?: string };
  return { authorization: `Bearer ${granted.token ?? granted.access_token}` };
}

async function send(
  url: URL,
  { insecure, ca }: ImageSource,
  options: http.RequestOptions,
): Promise<http.IncomingMessage> {
  // `https` refuses any other scheme, so a password goes unencrypted only to an insecure registry.
  const client = insecure && url.protocol === 'http:' ? http : https;
  const settings: https.RequestOptions = { ...options, agent: false, ca, rejectUnauthorized: !insecure };
  const request = client.request(url, settings).on('error', () => {});
  const [reply] = (await once(request.end(), 'response')) as [http.IncomingMessage];
  return reply;
}

function pathOf({ registry, repository }: ImageSource): string {
  return repository.slice(registry.length + 1);
}
