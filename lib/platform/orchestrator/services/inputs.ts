// Tracks a service's inputs: its lookups' endpoints and secret versions. A lasting change is "adopted": passed on to the instances.
import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { exactBackoffMs } from '../../../base/primitives/index.js';
import {
  canonicalJson,
  containersOf,
  onChangeOf,
  type LookupEndpoint,
  type ServiceSpec,
} from '../../../workloads/spec/index.js';
import { ownerOf } from '../engine/records.js';
import { findEndpoints } from './endpoints.js';
import { followedLookups, type FollowedLookup } from './followed-lookups.js';
import { cycleFinder, restartTriggers } from './lookup-cycles.js';
import { isActive, type ServiceMember, type Pass } from './pass.js';
import {
  ServiceRecords,
  type DesiredService,
  type InputDigests,
  type InputValues,
  type InputsRecord,
  type VersionRecord,
} from './records.js';

/** If a value keeps changing, the wait before it is adopted anyway, as a multiple of `onChange.delay`. */
const LONGEST_WAIT_IN_DELAYS = 6;
/** The back-off between restarts for changed endpoints. It is reset once nothing has changed for twice the current pause. */
const PAUSE = { firstMs: 10_000, maxMs: 300_000, factor: 2 } as const;

/** How long a service's first start waits for more instances of a looked-up service that already has a ready one. */
const STARTING_MS = 10_000;

const NO_VALUES: InputValues = { endpoints: [], secrets: [] };

/** The endpoints and secret versions that one service's instances should have, as one step sees them. */
export class Inputs {
  /** Whether this step has adopted values that may fix failing instances, so that their back-off should end. */
  isRepair = false;
  private readonly pass: Pass;
  private readonly desired: DesiredService;
  private readonly faults: Map<string, string> = new Map();
  private values: InputValues = NO_VALUES;
  /** The instances of the current version that need a restart to get the adopted endpoints or secrets. */
  private stale: ReadonlySet<ServiceMember> = new Set();

  constructor(pass: Pass, desired: DesiredService) {
    this.pass = pass;
    this.desired = desired;
  }

  /** Updates the record `#inputs` to the cluster's current endpoints and secret versions, once a change has lasted long enough. */
  follow(): this {
    const { pass } = this;
    const { records } = pass;
    const before = records.inputs();
    const specs = this.specsInUse();
    const live = this.liveValues(specs, before?.values ?? NO_VALUES);
    const isUsed = live.endpoints.length + live.secrets.length + this.faults.size > 0;
    const after = isUsed ? this.settled(before, live, specs) : null;
    if (JSON.stringify(after) !== JSON.stringify(before))
      pass.write({ key: records.inputsKey, value: after });
    this.values = after?.values ?? NO_VALUES;
    if (after !== null) this.stale = new Set(this.findStale());
    return this;
  }

  /** Returns why no instance of the version can start, if a lookup has no endpoints yet. Otherwise null. */
  obstacle({ spec }: VersionRecord): string | null {
    const missing = [...followedLookups(spec).values()].find((one) => this.endpointsOf(one) === undefined);
    return missing === undefined ? null : `waiting for a lookup: ${this.faults.get(missing.key)}`;
  }

  lookups({ spec }: VersionRecord): Record<string, readonly LookupEndpoint[]> {
    return Object.fromEntries(
      [...followedLookups(spec)].map(([name, one]) => [name, this.endpointsOf(one) ?? []]),
    );
  }

  /** Returns the digests of the adopted values that the version uses, or undefined if it follows no lookup and no secret. */
  digests({ spec }: VersionRecord): InputDigests | undefined {
    return digestsOf(spec, this.values);
  }

  /** Whether the instance runs the current version, but must be restarted because a value has changed. */
  isStale(member: ServiceMember): boolean {
    return this.stale.has(member);
  }

  /** Whether the instance has the endpoints and secrets that a successor would get. It also answers for an instance that has ended. */
  areThoseOf({ instance }: ServiceMember): boolean {
    return instance.inputs?.restart === this.digests(this.desired)?.restart;
  }

  /** Returns the version that an instance runs, or null if that version's record has expired. */
  versionOf({ instance }: ServiceMember): VersionRecord | null {
    return instance.hash === this.desired.hash ? this.desired : this.pass.records.version(instance.version);
  }

  private endpointsOf(lookup: FollowedLookup): readonly LookupEndpoint[] | undefined {
    return this.values.endpoints.find(({ key }) => key === lookup.key)?.list;
  }

  /** Returns the specs of the versions that run or may be started, the current one first. */
  private specsInUse(): ServiceSpec[] {
    const { records, members } = this.pass;
    const numbers = new Set([
      this.desired.version,
      records.status()?.stable?.version,
      ...members.map(({ instance }) => instance.version),
      ...(this.desired.spec.stateful ? records.slots() : []).map(({ target }) => target?.version),
    ]);
    return [...numbers].flatMap((version) => records.version(version ?? 0)?.spec ?? []);
  }

  /** Returns the current endpoints and secret versions. A required one that is gone keeps its last value, as a restart would fail. */
  private liveValues(specs: readonly ServiceSpec[], last: InputValues): InputValues {
    const { world, watches } = this.pass;
    const lookups = new Map(
      specs.flatMap((spec) => [...followedLookups(spec).values()]).map((one) => [one.key, one]),
    );
    const endpoints = [...lookups.keys()].sort().flatMap((key) => {
      const lookup = lookups.get(key)!;
      watches.push(ownerOf('service', lookup.service));
      const { endpoints: all, fault } = findEndpoints(world, this.desired, lookup);
      const known = last.endpoints.find((one) => one.key === key);
      const list = lookup.isSingle ? keptOrFirst(all, known?.list[0]) : all;
      if (lookup.optional) return { key, list };
      const isEarly =
        fault === null && known === undefined && !lookup.isSingle && this.isStarting(lookup.service);
      if (fault === null && !isEarly) return { key, list };
      this.faults.set(key, fault ?? `more instances of ${lookup.service} are starting`);
      return known ?? [];
    });
    const names = specs.flatMap((spec) => {
      const { variables, files } = secretsOf(spec);
      return onChangeOf(spec).secrets === 'ignore' ? [] : [...variables, ...files];
    });
    const secrets = [...new Set(names)].sort().map((name) => ({
      name,
      version: world.secretVersion(name) ?? last.secrets.find((one) => one.name === name)?.version ?? 0,
    }));
    return { endpoints, secrets };
  }

  /** Whether more instances of the service are about to be ready. Starting without their endpoints would cost a restart later. */
  private isStarting(service: string): boolean {
    const { pass } = this;
    return new ServiceRecords(pass.world, service)
      .instances()
      .some(
        ({ ordinal, readyMs, streak, launchedMs }) =>
          (ordinal ?? readyMs ?? streak) === undefined && !pass.hasAged(launchedMs, STARTING_MS),
      );
  }

  private settled(
    before: InputsRecord | null,
    live: InputValues,
    specs: readonly ServiceSpec[],
  ): InputsRecord {
    const { pass, desired } = this;
    const { nowMs } = pass;
    if (before === null) return { values: live, adoptedMs: nowMs, streak: 0 };
    const { pending, ...rest } = before;
    const digest = digestOf(live);
    if (digest === digestOf(before.values)) return rest;
    if (specs.every((spec) => isDeepStrictEqual(digestsOf(spec, live), digestsOf(spec, before.values))))
      return { ...rest, values: live };
    const { lookups: reaction, delay } = onChangeOf(desired.spec);
    const own = pass.members.filter((one) => isActive(one) && one.instance.hash === desired.hash);
    const firstMs = pending?.firstMs ?? nowMs;
    const sinceMs = pending?.digest === digest ? pending.sinceMs : nowMs;
    const isUrgent =
      digestOf(live.secrets) !== digestOf(before.values.secrets) || isCutOff(before.values, live);
    const pauseMs = exactBackoffMs(PAUSE, before.streak);
    const isDue = (): boolean => {
      const hasLasted =
        pass.hasLasted(sinceMs, delay * 1000) ||
        pass.hasLasted(firstMs, LONGEST_WAIT_IN_DELAYS * delay * 1000);
      if (!hasLasted || isUrgent || reaction !== 'restart') return hasLasted;
      const restart = digestsOf(desired.spec, before.values)?.restart;
      const isUnderWay = own.some(
        ({ instance }) => instance.inputs?.restart !== restart || instance.readyMs === undefined,
      );
      if (pass.hasAged(before.adoptedMs, isUnderWay ? PAUSE.maxMs : pauseMs)) return true;
      pass.notes.push(
        'its lookups have changed again, and the next restart waits so as not to follow the last at once',
      );
      return false;
    };
    // Without a running instance, adopt the values at once: nothing is disturbed, and the next instance should start with them.
    if (own.length > 0 && !isDue()) return { ...rest, pending: { digest, sinceMs, firstMs } };
    this.isRepair = isUrgent && digestsOf(desired.spec, live) !== undefined;
    const isQuiet =
      pass.world.ageMs(before.adoptedMs, nowMs) - pass.world.ageMs(firstMs, nowMs) > 2 * pauseMs;
    if (own.length === 0) return { ...rest, values: live };
    const streak = isQuiet ? 0 : Math.min(before.streak + 1, 10);
    return { values: live, adoptedMs: nowMs, streak, ...restartCause(desired.spec, before.values, live) };
  }

  private findStale(): ServiceMember[] {
    const { pass, desired } = this;
    const { spec } = desired;
    if (this.obstacle(desired) !== null || pass.members.length === 0) return [];
    for (const one of followedLookups(spec).values()) {
      const fault = this.faults.get(one.key);
      if (fault !== undefined) pass.notes.push(`instances keep the last endpoints of a lookup: ${fault}`);
    }
    const { restart, secrets } = this.digests(desired) ?? {};
    const stale = pass.members.filter(
      ({ instance }) => instance.hash === desired.hash && instance.inputs?.restart !== restart,
    );
    // Look for a cycle of restarts. An apply refuses one, but a rollback, or two applies at once, can make one.
    const specOf = (name: string): ServiceSpec | undefined => {
      if (name === spec.name) return spec;
      pass.watches.push(ownerOf('service', name));
      return new ServiceRecords(pass.world, name).desired()?.spec;
    };
    const edge = stale.length === 0 ? undefined : cycleFinder(restartTriggers, specOf)(spec.name);
    if (edge === undefined) return stale;
    pass.notes.push(
      `no instance is restarted for ${edge}, which would restart for this service in turn; set onChange.lookups to signal or ignore`,
    );
    return stale.filter(({ instance }) => instance.inputs?.secrets !== secrets);
  }
}

/** Returns a list of one endpoint: `known` if it still exists, or else the first. A stateful service always gives its first. */
function keptOrFirst(
  all: readonly LookupEndpoint[],
  known: LookupEndpoint | undefined,
): readonly LookupEndpoint[] {
  const kept = all.find(({ ip, port }) => ip === known?.ip && port === known.port);
  return kept === undefined || kept.ordinal !== undefined ? all.slice(0, 1) : [kept];
}

function digestOf(value: unknown): string {
  return createHash('sha256').update(canonicalJson(value)).digest('hex').slice(0, 12);
}

function secretsOf(spec: ServiceSpec): Record<'variables' | 'files', string[]> {
  const named = (key: 'secrets' | 'secretFiles'): string[] =>
    containersOf(spec).flatMap((one) => Object.values(one[key] ?? {}).map((name) => name.replace(/^\//, '')));
  // A network share's password is read only at the start, so treat it like a secret in an environment variable.
  const passwords = containersOf(spec).flatMap(({ networkShares }) =>
    networkShares.flatMap(({ passwordSecret }) => passwordSecret?.replace(/^\//, '') ?? []),
  );
  const variables = onChangeOf(spec).secretVariables === 'ignore' ? [] : [...named('secrets'), ...passwords];
  return { variables, files: named('secretFiles') };
}

function digestsOf(spec: ServiceSpec, values: InputValues): InputDigests | undefined {
  const { lookups, secrets } = onChangeOf(spec);
  const keys = [...followedLookups(spec).values()].map(({ key }) => key);
  if (secrets === 'ignore' && (lookups === 'ignore' || keys.length === 0)) return undefined;
  const { variables, files } = secretsOf(spec);
  const versions = (names: readonly string[]) => values.secrets.filter(({ name }) => names.includes(name));
  const endpoints = values.endpoints.filter(({ key }) => keys.includes(key));
  const restarting = versions({ restart: [...variables, ...files], signal: variables, ignore: [] }[secrets]);
  return {
    restart: digestOf([lookups === 'restart' ? endpoints : [], restarting]),
    secrets: digestOf(restarting),
    signal: digestOf([lookups === 'signal' ? endpoints : [], versions(secrets === 'signal' ? files : [])]),
  };
}

function restartCause(
  spec: ServiceSpec,
  known: InputValues,
  live: InputValues,
): Pick<InputsRecord, 'restartsFor'> {
  const [before, after] = [digestsOf(spec, known), digestsOf(spec, live)];
  if (before?.restart === after?.restart) return {};
  const versions = new Map(known.secrets.map(({ name, version }) => [name, version]));
  const changed = live.secrets.flatMap(({ name, version }) => (versions.get(name) === version ? [] : name));
  return { restartsFor: { secrets: before?.secrets === after?.secrets ? [] : changed } };
}

/** Whether a looked-up service is up, but none of its current endpoints is among the adopted ones. */
function isCutOff(known: InputValues, live: InputValues): boolean {
  return live.endpoints.some(({ key, list }) => {
    const before = known.endpoints.find((one) => one.key === key)?.list ?? [];
    const addresses = new Set(before.map(({ ip, port }) => `${ip} ${port}`));
    return list.length > 0 && !list.some(({ ip, port }) => addresses.has(`${ip} ${port}`));
  });
}
