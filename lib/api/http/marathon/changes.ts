/** Changes that are made in one commit, with Marathon's locks and answers. */
import { randomUUID } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { encodeSpec, type ServiceSpec } from '../../../spec/index.js';
import {
  fromApp,
  withChanges,
  withGroupsExpanded,
  toApp,
  type Translated,
} from '../../../spec/marathon/index.js';
import { isRecord } from '../../../documents/index.js';
import { Refusal, invalid, sortOf, type Answer, type Entry, type MarathonRequest } from './request.js';
import { deploymentIdOf, isDeploying, timestamp, versionOf } from './views.js';

export function valid({ spec, problems }: Translated): ServiceSpec {
  if (spec === undefined) throw invalid(problems);
  return spec;
}

const MAX_APPS = 1000;

/** Translates one app in each turn of the event loop, since a master must not stall. */
export async function inTurns<T>(
  apps: readonly T[],
  translate: (app: T, index: number) => ServiceSpec | Promise<ServiceSpec>,
): Promise<ServiceSpec[]> {
  if (apps.length > MAX_APPS) throw new Refusal(413, `One request takes ${MAX_APPS} apps; split it`);
  const specs: ServiceSpec[] = [];
  for (const [i, app] of apps.entries()) {
    specs.push(await translate(app, i));
    await nextTurn();
  }
  return specs;
}

/** Fields that say the same in another way: whichever a request has replaces the others. */
const ALTERNATIVES = [
  ['cmd', 'args'],
  ['uris', 'fetch'],
] as const;

function overlaid(shown: Record<string, unknown>, update: Record<string, unknown>): Record<string, unknown> {
  const dropped: string[] = ALTERNATIVES.filter((keys) => keys.some((key) => key in update)).flat();
  const { container } = update;
  const docker = isRecord(container) ? container['docker'] : undefined;
  const hasMappings = [container, docker].some(
    (one) => isRecord(one) && Array.isArray(one['portMappings']) && one['portMappings'].length > 0,
  );
  if ('ipAddress' in update || (isRecord(docker) && 'network' in docker)) dropped.push('networks');
  if ('ports' in update || hasMappings) dropped.push('portDefinitions');
  return {
    ...Object.fromEntries(Object.entries(shown).filter(([key]) => !dropped.includes(key))),
    ...update,
  };
}

/** The spec after an app's JSON was sent for it. With `partial`, fields that are left out keep their values. */
export function updatedApp(
  current: Entry | undefined,
  update: Record<string, unknown>,
  partial: boolean,
  group = '',
): Translated {
  if (current === undefined) return fromApp(update, group);
  if (sortOf(current) === 'Pod') throw new Refusal(409, `'/${current.name}' is a pod: use /v2/pods`);
  const shown = toApp(current.spec, current.desired);
  return withChanges(
    current.spec,
    fromApp(shown),
    fromApp(partial ? overlaid(shown, update) : update, group),
  );
}

/** As in Marathon, a service that is being deployed is changed only with `force=true`. */
export function checkUnlocked(request: MarathonRequest, entries: readonly Entry[]): void {
  const ids = [...new Set(entries.filter(isDeploying).map(deploymentIdOf))];
  if (ids.length === 0 || request.flag('force')) return;
  const message =
    "App is locked by one or more deployments. Override with the option '?force=true'. View details at '/v2/deployments/<DEPLOYMENT_ID>'.";
  throw new Refusal(409, message, { deployments: ids.map((id) => ({ id })) });
}

export interface Deployed {
  readonly deploymentId: string;
  readonly version: string;
}

/** The deployment that a change of these services has just begun. If they are gone already, the id is of one that is over. */
export async function deployedFor(request: MarathonRequest, names: readonly string[]): Promise<Deployed> {
  const { entries } = await request.list({ prefix: names.length === 1 ? names[0] : '' });
  const wanted = new Set(names);
  const found = entries.find(({ name }) => wanted.has(name));
  if (found === undefined) return { deploymentId: randomUUID(), version: timestamp(Date.now()) };
  return { deploymentId: deploymentIdOf(found), version: versionOf(found) };
}

export function deploymentAnswer(deployed: Deployed, status = 200, body: unknown = deployed): Answer {
  return { status, headers: { 'marathon-deployment-id': deployed.deploymentId }, body };
}

/** Writes `specs` and deletes `removed`, unless one of them has changed since `known` was listed. */
export function applyRequestOf(
  known: readonly Entry[],
  specs: readonly ServiceSpec[],
  removed: readonly Entry[],
) {
  const before = new Map(known.map((one) => [one.name, one]));
  const names = [...known.filter((one) => !removed.includes(one)), ...specs].map(({ name }) => name);
  const changed = specs
    .map((spec) => withGroupsExpanded(spec, names))
    .filter((spec) => encodeSpec(spec) !== before.get(spec.name)?.spec_json);
  // A service that another tool maintains stays that tool's.
  const managers = new Set(changed.map(({ name }) => before.get(name)?.manager ?? 'marathon'));
  return {
    manager: managers.size === 1 ? [...managers][0] : 'marathon',
    specs: changed.map((spec) => ({
      name: spec.name,
      json: JSON.stringify(spec),
      expected_version: before.get(spec.name)?.version ?? 0,
    })),
    remove: removed.map(({ name }) => ({ kind: 'service', name })),
  };
}

export async function commit(
  request: MarathonRequest,
  known: readonly Entry[],
  specs: readonly ServiceSpec[],
  removed: readonly Entry[] = [],
): Promise<Deployed> {
  const change = applyRequestOf(known, specs, removed);
  const written = new Set(change.specs.map(({ name }) => name));
  checkUnlocked(request, [...known.filter(({ name }) => written.has(name)), ...removed]);
  await request.call('apply', { ...change, abandon_volumes: request.flag('abandonVolumes') });
  const changed = [...change.specs, ...removed];
  return deployedFor(
    request,
    (changed.length > 0 ? changed : specs).map(({ name }) => name),
  );
}
