// Which master the page uses. It follows that master's events, and moves to another when it fails.
import {
  ApiError,
  asApiError,
  callAt,
  streamAt,
  token,
  type ApiMethodName,
  type ApiReply,
  type ApiRequest,
  type api,
} from './http.js';
import { ObservableValue, pause, visible } from './store.js';

const STATUS_EVERY_MS = 2000;
const STATUS_TIMEOUT_MS = 6000;
const CALL_TIMEOUT_MS = 30_000;
/** A master that serves sends a heartbeat every 5 s. */
const SILENCE_MS = 15_000;
const RETRY_MS = 1000;
/** A master that is without a leader for less than this is only waiting for an election. */
const ELECTION_MS = 4000;

/** The master that served the page, possibly behind a proxy or a tunnel. */
const HOME = new URL('.', location.href).href;

/** The masters as that one knew them. They serve until it has answered once, which takes a token. */
const FIRST_MASTERS = (
  document.querySelector<HTMLMetaElement>('meta[name=tepui-masters]')?.content.match(/\S+/g) ?? []
).map((address) => `${location.protocol}//${address}/`);

export type ConnectionStatus =
  | { readonly kind: 'connecting' }
  | { readonly kind: 'live' }
  | { readonly kind: 'lost' }
  /** The master answers, but not to this caller. */
  | { readonly kind: 'refused'; readonly error: ApiError };

export interface MasterSwitch {
  /** Empty if it never answered. */
  readonly from: string;
  readonly fromBase: string;
  readonly to: string;
  readonly base: string;
}

export const link = new ObservableValue<ConnectionStatus>({ kind: 'connecting' });
/** The last answer of the master in use. */
export const status = new ObservableValue<api.StatusReply | null>(null);
/** The last move to another master, until the former one serves again or the user dismisses it. */
export const move = new ObservableValue<MasterSwitch | null>(null);
/** Raised whenever what the page shows may be out of date. */
export const changes = new ObservableValue(0);

let base = HOME;
let homeId = '';
let known = FIRST_MASTERS;
let troubledSinceMs = Infinity;
/** Aborted when the page changes its master or token, which ends the calls that are under way. */
let stay = new AbortController();

export function changed(): void {
  changes.set(changes.value + 1);
}

/** Null for a master without an HTTP listener, or one that was never heard from. */
export function baseOf({ id, http, peer }: api.Member): string | null {
  if (id === homeId) return HOME;
  if (http === '') return null;
  const onAllInterfaces = /^(0\.0\.0\.0|\[::\]):/.test(http);
  return `${location.protocol}//${onAllInterfaces ? peer.replace(/\d+$/, /\d+$/.exec(http)![0]) : http}/`;
}

export function statusAt(address: string): Promise<api.StatusReply> {
  const signal = AbortSignal.any([stay.signal, AbortSignal.timeout(STATUS_TIMEOUT_MS)]);
  return callAt(address, 'Operator/Status', {}, signal);
}

/** Calls the master in use, once. Throws an ApiError. */
export function call<M extends ApiMethodName>(
  method: M,
  request: ApiRequest<M>,
  signal?: AbortSignal,
): Promise<ApiReply<M>> {
  const signals = [stay.signal, AbortSignal.timeout(CALL_TIMEOUT_MS), ...(signal ? [signal] : [])];
  return callAt(base, method, request, AbortSignal.any(signals));
}

let checking: Promise<void> | null = null;

/** Asks the master in use for its status, and looks for a better one if it is dead or cut off. */
export function check(): Promise<void> {
  return (checking ??= choose().finally(() => (checking = null)));
}

type Answer = readonly [address: string, reply: api.StatusReply | ApiError];

async function ask(address: string): Promise<Answer> {
  return [address, await statusAt(address).catch(asApiError)];
}

async function choose(): Promise<void> {
  // After a change of the token, the answers are those for the former one.
  const { signal: tokenChanged } = stay;
  const own = await ask(base);
  if (tokenChanged.aborted) return;
  const [, reply] = own;
  if (reply instanceof ApiError && ['UNAUTHENTICATED', 'PERMISSION_DENIED'].includes(reply.code))
    return link.set({ kind: 'refused', error: reply });
  if (!(reply instanceof ApiError)) {
    troubledSinceMs = reply.trouble === '' ? Infinity : Math.min(troubledSinceMs, performance.now());
    if (performance.now() - troubledSinceMs < ELECTION_MS) return use(base, reply);
  } else if (reply.code !== 'NO_ANSWER' && link.value.kind === 'live') {
    // A master that limits this caller's rate is alive.
    return;
  }
  const others = known.filter((address) => address !== base).map(ask);
  const serving = await firstServing(others);
  const answers = serving === null ? [own, ...(await Promise.all(others))] : [serving];
  if (tokenChanged.aborted) return;
  for (const [address, answer] of answers) if (!(answer instanceof ApiError)) return use(address, answer);
  // UNREACHABLE comes from a master that is up, but cannot verify the token, as when the OIDC issuer is down.
  const refusal = answers
    .map(([, answer]) => answer)
    .find((answer) => answer instanceof ApiError && ['UNAUTHENTICATED', 'UNREACHABLE'].includes(answer.code));
  if (refusal instanceof ApiError) link.set({ kind: 'refused', error: refusal });
  else if (link.value.kind !== 'lost') link.set({ kind: 'lost' });
}

/** Does not wait for masters that are silent, once another has a leader. */
function firstServing(asked: readonly Promise<Answer>[]): Promise<Answer | null> {
  return new Promise((resolve) => {
    const looked = asked.map(async (pending) => {
      const answer = await pending;
      if (!(answer[1] instanceof ApiError) && answer[1].trouble === '') resolve(answer);
    });
    void Promise.all(looked).then(() => resolve(null));
  });
}

function use(address: string, reply: api.StatusReply): void {
  const id = reply.self?.id ?? '';
  if (address === HOME) homeId = id;
  known = reply.members.flatMap((member) => baseOf(member) ?? []);
  const moved = address !== base;
  if (moved) {
    move.set({ from: status.value?.self?.id ?? '', fromBase: base, to: id, base: address });
    base = address;
    troubledSinceMs = Infinity;
    endCalls();
  }
  const recovered = link.value.kind !== 'live' || (status.value?.trouble !== '' && reply.trouble === '');
  status.set(reply);
  if (link.value.kind !== 'live') link.set({ kind: 'live' });
  if (moved || recovered) changed();
}

function endCalls(): void {
  stay.abort();
  stay = new AbortController();
}

/**
 * Signs in, or out with an empty token. The former token and what it was shown go at once, whether or not a master
 * answers. When this resolves, `link` says whether the master accepts the new one.
 */
export async function switchToken(text: string): Promise<void> {
  token.set(text);
  status.set(null);
  endCalls();
  await checking;
  await check();
}

async function watchStatus(): Promise<never> {
  for (;;) {
    await check();
    await pause(STATUS_EVERY_MS);
    await visible.until((shown) => shown);
    await link.until(({ kind }) => kind !== 'refused');
  }
}

/** Asks the former master itself, since the others may reach it while this browser does not. */
async function watchFormerMaster(): Promise<never> {
  for (;;) {
    await pause(STATUS_EVERY_MS);
    await move.until((moved) => moved !== null);
    await visible.until((shown) => shown);
    await link.until(({ kind }) => kind === 'live');
    const moved = move.value;
    const reply = moved && (await statusAt(moved.fromBase).catch(() => null));
    if (reply?.trouble === '' && move.value === moved) move.set(null);
  }
}

/** Resumes at the last index, also on another master, so no change goes unnoticed. */
async function followEvents(): Promise<never> {
  let index = 0;
  for (;;) {
    await visible.until((shown) => shown);
    await link.until(({ kind }) => kind === 'live');
    const end = new AbortController();
    const stopHiding = visible.listen(() => end.abort());
    let silence = setTimeout(() => end.abort(), SILENCE_MS);
    try {
      const signal = AbortSignal.any([end.signal, stay.signal]);
      for await (const event of streamAt(base, 'Operator/Events', { after_index: index }, signal)) {
        // Without an index to resume from, anything may have changed before the stream began.
        if (event.heartbeat !== true || index === 0) changed();
        index = Math.max(index, event.index);
        clearTimeout(silence);
        silence = setTimeout(() => end.abort(), SILENCE_MS);
      }
    } catch (error) {
      if (asApiError(error).code === 'OUT_OF_RANGE') index = 0;
    }
    clearTimeout(silence);
    stopHiding();
    end.abort();
    await check();
    await pause(RETRY_MS);
  }
}

export function connect(): void {
  void watchStatus();
  void watchFormerMaster();
  void followEvents();
}
