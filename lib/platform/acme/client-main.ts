// The worker thread that registers an ACME account or orders one certificate, for `client.ts`.
import { X509Certificate, createHash, createPrivateKey } from 'node:crypto';
import { once } from 'node:events';
import { Agent } from 'node:https';
import { setTimeout as delay } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import acme from 'acme-client';
import type { AcmeOrder, AcmeRegistration, AcmeResults } from './client.js';
import { parseRetryAfter, readProblem, type AcmeProblem } from './problems.js';

const POLL_MS = { least: 1000, most: 60_000 } as const;
const REQUEST_MS = 20_000;
const LARGEST_REPLY_BYTES = 64 * 1024;

/** The CA's last response. It is kept because the library's errors have neither the problem's type nor Retry-After. */
let last = { status: 0, body: undefined as unknown, retryAfterMs: 0 };
let challengeError: unknown;
let isUnplaced = true;

function configureHttp(ca: string): void {
  const { defaults, interceptors } = acme.axios;
  defaults.timeout = REQUEST_MS;
  defaults.maxContentLength = LARGEST_REPLY_BYTES;
  defaults.maxRedirects = 0;
  defaults.httpsAgent = new Agent({ keepAlive: true, ...(ca !== '' && { ca }) });
  // Remove the library's interceptors. They retry in memory, where the next leader would not know of the attempts.
  interceptors.request.clear();
  interceptors.response.clear();
  interceptors.response.use((response) => {
    const retryAfterMs = parseRetryAfter(String(response.headers['retry-after'] ?? ''), Date.now());
    last = { status: response.status, body: response.data, retryAfterMs };
    return response;
  });
}

async function register({ settings, key: stored }: AcmeRegistration): Promise<AcmeResults['register']> {
  const key = stored ?? (await acme.crypto.createPrivateEcdsaKey()).toString();
  const client = new acme.Client({ directoryUrl: settings.directory, accountKey: key });
  await client.createAccount({ termsOfServiceAgreed: true, contact: [`mailto:${settings.email}`] });
  const thumbprint = createHash('sha256')
    .update(JSON.stringify(acme.crypto.getJwk(key)))
    .digest('base64url');
  return { key, url: client.getAccountUrl(), thumbprint };
}

async function order({
  settings,
  key: accountKey,
  accountUrl,
  host,
  challengeType,
}: AcmeOrder): Promise<AcmeResults['order']> {
  const client = new acme.Client({ directoryUrl: settings.directory, accountKey, accountUrl });
  const created = await client.createOrder({ identifiers: [{ type: 'dns', value: host }] });
  isUnplaced = false;
  for (const { status, challenges } of await client.getAuthorizations(created)) {
    if (status !== 'pending') continue;
    const challenge = challenges.find(({ type }) => type === challengeType);
    if (challenge === undefined) throw new Error(`it offers no ${challengeType.toUpperCase()} challenge`);
    if (challengeType === 'dns-01') {
      parentPort!.postMessage(await client.getChallengeKeyAuthorization(challenge));
      await once(parentPort!, 'message');
    }
    if (challenge.status === 'pending') await client.completeChallenge(challenge);
  }
  if ((await settled(client, created)).status === 'invalid') {
    const challenges = (await client.getAuthorizations(created)).flatMap((one) => one.challenges);
    challengeError = challenges.find(({ error }) => error !== undefined)?.error;
    throw new Error('it declared the order invalid');
  }
  const [key, csr] = await acme.crypto.createCsr(
    { altNames: [host] },
    await acme.crypto.createPrivateEcdsaKey(),
  );
  const chain = await client.getCertificate(await settled(client, await client.finalizeOrder(created, csr)));
  const leaf = new X509Certificate(chain);
  const expiresMs = Date.parse(leaf.validTo);
  const isNamed = host.startsWith('*')
    ? (leaf.subjectAltName ?? '').split(', ').includes(`DNS:${host}`)
    : leaf.checkHost(host) !== undefined;
  if (!isNamed || !leaf.checkPrivateKey(createPrivateKey(key)))
    throw new Error('it sent a certificate for another name or key');
  if (expiresMs <= Date.now()) throw new Error("its certificate has expired already by the leader's clock");
  return { pem: `${key.toString()}${chain}`, expiresMs };
}

/** Polls an order until it is no longer pending or processing. `client.ts` enforces the deadline. */
async function settled(client: acme.Client, first: acme.Order): Promise<acme.Order> {
  let current = first;
  while (current.status === 'pending' || current.status === 'processing') {
    if (last.retryAfterMs > POLL_MS.most) throw new Error('it has postponed the order');
    await delay(Math.max(POLL_MS.least, last.retryAfterMs));
    current = await client.getOrder(first);
  }
  return current;
}

function problemFor({ message, code }: NodeJS.ErrnoException): AcmeProblem {
  const { status, body, retryAfterMs } = last;
  if (challengeError !== undefined)
    return { stage: 'challenge', ...readProblem(challengeError), retryAfterMs };
  if (status < 400) return { stage: 'exchange', type: '', detail: message || String(code), retryAfterMs };
  const { type, detail } = readProblem(body);
  return { stage: 'refusal', type, detail: detail || `HTTP status ${status}`, retryAfterMs };
}

const request = workerData as AcmeRegistration | AcmeOrder;
configureHttp(request.settings.directoryCa);
try {
  parentPort!.postMessage(await (request.kind === 'register' ? register(request) : order(request)));
} catch (error) {
  parentPort!.postMessage({ problem: { ...problemFor(error as Error), isUnplaced } });
}
