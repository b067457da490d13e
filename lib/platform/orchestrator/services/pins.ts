// Pins each image tag of a version to one digest. Only agents can ask a registry, so the first instance's agent reports it.
import { containersOf, type Spec } from '../../../workloads/spec/index.js';
import type { Want } from '../engine/core.js';
import type { Digests } from '../engine/world.js';
import { isActive, type ServiceMember, type Pass } from './pass.js';
import type { DesiredService, ServiceStatusRecord, VersionRecord } from './records.js';
import { ranWell } from './verdicts.js';

/** Returns the spec's images that are named by a tag, and not by a digest. */
export function tagsOf(spec: Spec): string[] {
  return containersOf(spec).flatMap(({ image }) => (image === undefined || image.includes('@') ? [] : image));
}

/** Returns each pin as `IMAGE@DIGEST`. */
export function pinnedImages(pins: Digests): string[] {
  return Object.entries(pins).map((pin) => pin.join('@'));
}

/** Whether a task's last message says that its agent could not pull its image. */
export function isPullFailure(message: string): boolean {
  return message.includes('cannot pull ');
}

/** Returns the digest that the instance's agent has reported for each image that the spec names by a tag. */
export function reportedDigests(
  { records, world }: Pass,
  { instance }: ServiceMember,
): [image: string, digest: string][] {
  const digests = instance.taskIds.map((id) => world.task(id)?.imageDigest);
  const spec = digests.some(Boolean) ? records.version(instance.version)?.spec : undefined;
  return (spec === undefined ? [] : containersOf(spec)).flatMap(({ image = '@' }, i) =>
    image.includes('@') || digests[i] === undefined ? [] : [[image, digests[i]]],
  );
}

/** Returns the status with the pinned digests of all versions that the service keeps. */
export function withPins(
  pass: Pass,
  desired: DesiredService,
  before: ServiceStatusRecord | null,
  status: ServiceStatusRecord,
): ServiceStatusRecord {
  if (status.pins === undefined && tagsOf(desired.spec).length === 0) return status;
  const kept = new Set(pass.records.versions().map(({ hash }) => hash));
  const pins = new Map(Object.entries(status.pins ?? {}).filter(([hash]) => kept.has(hash)));
  const active = pass.members.filter(isActive);
  const { hash } = desired;
  if (before?.deployment.hash !== hash && !active.some(({ instance }) => instance.hash === hash)) {
    // Choose the version's first pins. An apply reuses only the pins of versions that ran well, since the user may have pushed a
    // fixed image. A rollback or an undo keeps the version's old pins.
    const earlier = ranWell(status.verdicts?.[hash]) ? pins.get(hash) : undefined;
    if (desired.cause === 'apply' || !pins.has(hash))
      pins.set(hash, inherited(desired.spec, { ...earlier, ...pins.get(status.stable?.hash ?? '') }));
  }
  for (const member of active)
    for (const [image, digest] of reportedDigests(pass, member))
      pins.set(member.instance.hash, { [image]: digest, ...pins.get(member.instance.hash) });
  const known = [...pins].filter(([, digests]) => Object.keys(digests).length > 0);
  const sorted = known.map(
    ([one, digests]) => [one, Object.fromEntries(Object.entries(digests).sort(byKey))] as const,
  );
  return { ...status, pins: known.length === 0 ? undefined : Object.fromEntries(sorted.sort(byKey)) };
}

function byKey([a]: readonly [string, unknown], [b]: readonly [string, unknown]): number {
  return a < b ? -1 : 1;
}

/** Returns the digests in `known` that a new version or run inherits: those of its own tags, except tags with `pull: always`. */
export function inherited(spec: Spec, known: Digests): Digests {
  const asked = new Set(containersOf(spec).flatMap(({ image, pull }) => (pull === 'always' ? image : [])));
  const tags = tagsOf(spec);
  return Object.fromEntries(
    Object.entries(known).filter(([image]) => tags.includes(image) && !asked.has(image)),
  );
}

/** Holds back a step's launches of a version until its images are pinned. */
export class PinGate {
  private readonly pass: Pass;
  private readonly status: ServiceStatusRecord;
  /**
   * By a version's hash, the launches that this step allows: any (`open`), none (`closed`), a single one (`one`), or no more
   * because that single launch has happened (`taken`).
   */
  private readonly states: Map<string, 'open' | 'closed' | 'one' | 'taken'> = new Map();

  constructor(pass: Pass, status: ServiceStatusRecord) {
    this.pass = pass;
    this.status = status;
  }

  /**
   * Returns the requests that may go on to placement: all, if the version's images are pinned. Before that, only the first request
   * to get resources launches, and none is returned while that instance starts.
   */
  admit(version: VersionRecord, wants: readonly Want[]): readonly Want[] {
    if (wants.length === 0) return wants;
    const { hash } = version;
    const state = this.states.get(hash) ?? this.stateOf(version);
    this.states.set(hash, state);
    if (state !== 'one') return state === 'open' ? wants : [];
    return wants.map((want) => ({
      ...want,
      grant: (grant) => {
        if (this.states.get(hash) === 'taken') return { writes: [], operations: [] };
        const launch = want.grant(grant);
        this.states.set(hash, 'taken');
        return launch;
      },
    }));
  }

  private stateOf({ spec, hash }: VersionRecord): 'open' | 'closed' | 'one' {
    const { pass } = this;
    const tags = tagsOf(spec);
    const [pins = {}, stored = {}] = [this.status, pass.records.status()].map((one) => one?.pins?.[hash]);
    // Launches read the stored pins, so wait until the new ones are committed. That commit causes the next step.
    if (JSON.stringify(pins) !== JSON.stringify(stored)) return 'closed';
    if (tags.every((image) => Object.hasOwn(pins, image))) return 'open';
    const own = pass.members.filter((one) => one.instance.hash === hash && isActive(one));
    // Allow all launches if an instance has started without reporting a digest, as on an older agent, since no pin will come.
    if (own.some(({ phase, restarts }) => phase === 'running' || restarts > 0)) return 'open';
    const first = own.find((one) => one.phase === 'starting' && pass.isHeardFrom(one));
    if (first === undefined) return 'one';
    pass.notes.push(`more instances start when ${first.instance.id} has pulled its image`);
    return 'closed';
  }
}
