// Carries out steps, in the order that makes a failover harmless: records first, then launches and kills.
import { TepuiError, type ErrorCode } from '../../../base/primitives/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import type { Write } from './core.js';
import type { EncodedWrite, EnginePorts } from './ports.js';
import { encodeRecord, type Owner } from './records.js';

const RETRY_MS = 1_000;
/** How long to pause a service or job after an ACCEPT with an unknown outcome, which may still be committed for this long. */
const IN_DOUBT_MS = 30_000;

/** The errors of an ACCEPT that result from a race, and not from a fault in its tasks. */
const RACES: ReadonlySet<ErrorCode> = new Set<ErrorCode>(['INVALID_OFFER', 'FRAMEWORK_DISCONNECTED']);

export interface EffectsPlan {
  readonly writes: Write[];
  readonly kills: readonly string[];
  /** The terminal status updates to acknowledge once the writes are committed. */
  readonly updates: readonly mesos.TaskStatus[];
}

export interface LaunchEffect {
  readonly offerIds: readonly string[];
  readonly parts: readonly { readonly owner: Owner; readonly operations: readonly mesos.OfferOperation[] }[];
}

export interface EffectsOutcome {
  readonly committed: boolean;
  /** How long to wait before the next step of the service or job. */
  readonly pauseMs: number;
  readonly launched: boolean;
  /** Why the masters refused the launch, and whether other services or jobs had tasks in the same ACCEPT. */
  readonly refusal: { readonly message: string; readonly shared: boolean } | null;
}

/**
 * Commits each plan's writes, then sends its launches, kills and acknowledgements, and calls `done` once for each plan. Each
 * service or job in `launches` needs a plan. `versionOf` returns the version that a record had when it was planned, or 0 if it did
 * not exist.
 */
export function carryOut(
  ports: EnginePorts,
  versionOf: (key: string) => number,
  plans: ReadonlyMap<Owner, EffectsPlan>,
  launches: readonly LaunchEffect[],
  done: (owner: Owner, outcome: EffectsOutcome) => void,
): void {
  const commits = new Map([...plans].map(([owner, { writes }]) => [owner, commit(ports, versionOf, writes)]));
  const accepts = launches.map((launch) => {
    const owners = new Set(launch.parts.map(({ owner }) => owner));
    return { owners, error: accept(ports, launch, commits) };
  });
  const finish = async (owner: Owner, { kills, updates }: EffectsPlan): Promise<EffectsOutcome> => {
    const failure = await commits.get(owner)!;
    if (failure !== null) {
      const pauseMs = failure.code === 'BAD_VERSION' ? 0 : RETRY_MS;
      if (pauseMs > 0) ports.logger.warn({ owner, why: failure.message }, 'could not write records');
      return { committed: false, pauseMs, launched: false, refusal: null };
    }
    for (const status of updates) acknowledge(ports, status);
    const killed = await Promise.all(kills.map((id) => errorOf(ports.kill(id))));
    let pauseMs = killed.some((error) => error !== null) ? RETRY_MS : 0;
    let refusal: EffectsOutcome['refusal'] = null;
    let launched = false;
    for (const { owners, error: pending } of accepts) {
      if (!owners.has(owner)) continue;
      const error = await pending;
      if (error === null) launched = true;
      else if (error.certainty !== 'not-done') pauseMs = IN_DOUBT_MS;
      else if (!RACES.has(error.code)) refusal = { message: error.message, shared: owners.size > 1 };
    }
    return { committed: true, pauseMs, launched, refusal };
  };
  for (const [owner, plan] of plans) void finish(owner, plan).then((outcome) => done(owner, outcome));
}

/** Acknowledges a status update, and retries on overload. If the call is lost, the next connection repeats the update. */
export function acknowledge(ports: EnginePorts, status: mesos.TaskStatus): void {
  ports.acknowledge(status).catch((error: unknown) => {
    if (error instanceof TepuiError && error.code === 'OVERLOADED')
      ports.timers.after(RETRY_MS, () => acknowledge(ports, status));
  });
}

function commit(
  ports: EnginePorts,
  versionOf: (key: string) => number,
  writes: readonly Write[],
): Promise<TepuiError | null> {
  const latest = new Map(writes.map(({ key, value }) => [key, value]));
  const encoded = [...latest].map(([key, value]): EncodedWrite => ({
    key,
    expectedVersion: versionOf(key),
    value: value && encodeRecord(value),
  }));
  return encoded.length === 0 ? Promise.resolve(null) : errorOf(ports.write(encoded));
}

async function accept(
  ports: EnginePorts,
  { offerIds, parts }: LaunchEffect,
  commits: ReadonlyMap<Owner, Promise<TepuiError | null>>,
): Promise<TepuiError | null> {
  const failures = await Promise.all(parts.map(({ owner }) => commits.get(owner)!));
  const operations = parts.flatMap((part, i) => (failures[i] === null ? part.operations : []));
  const error = operations.length === 0 ? null : await errorOf(ports.accept(offerIds, operations));
  // Decline the offers explicitly, since an invalid ACCEPT does not use them up.
  if (operations.length === 0 || error !== null) await errorOf(ports.decline(offerIds));
  return error;
}

function errorOf(call: Promise<unknown>): Promise<TepuiError | null> {
  return call.then(
    () => null,
    (cause: unknown) =>
      cause instanceof TepuiError ? cause : new TepuiError('INTERNAL', String(cause), { cause }),
  );
}
