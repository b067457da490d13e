// /v2/groups. A group is the common prefix of its services' names, and exists as long as they do.
import { isRecord } from '../../../documents/index.js';
import type { ServiceSpec } from '../../../spec/index.js';
import {
  fromGroupApp,
  isInGroup,
  readGroup,
  resolveId,
  type GroupContent,
} from '../../../spec/marathon/index.js';
import { applyRequestOf, commit, deploymentAnswer, inTurns, updatedApp, valid } from './changes.js';
import { LazyList } from './long-json.js';
import { podStatusOf } from './pod-views.js';
import { Refusal, invalid, sortOf, type Answer, type Entry, type MarathonRequest } from './request.js';
import { appInfoOf, embedsOf, timestamp, versionTimes } from './views.js';

function parentOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('/')));
}

function membersOf(known: readonly Entry[], group: string): Entry[] {
  const members = known.filter(({ name }) => isInGroup(name, group));
  if (group !== '' && members.length === 0) throw new Refusal(404, `Group '/${group}' does not exist`);
  return members;
}

function versionOfAll(members: readonly Entry[]): string {
  return timestamp(members.reduce((latest, { updated_ms }) => Math.max(latest, updated_ms), 0));
}

export async function showGroup(request: MarathonRequest, name: string): Promise<Answer> {
  const all = membersOf(await request.all(), name);
  const [embeds, times] = [embedsOf(request), await versionTimes(request, all)];
  const asked = request.query.getAll('embed');
  const shows = (part: string): boolean =>
    asked.length === 0 || asked.some((one) => one.includes(`group.${part}`));
  const groupOf = (group: string, members: readonly Entry[]): object => {
    const own = members.filter((one) => parentOf(one.name) === group);
    const depth = group === '' ? 1 : group.split('/').length + 1;
    const inner = new Set(
      members
        .filter((one) => parentOf(one.name) !== group)
        .map((one) => one.name.split('/', depth).join('/')),
    );
    return {
      id: `/${group}`,
      version: versionOfAll(members),
      dependencies: [],
      apps: shows('apps')
        ? new LazyList(own, (one) => (sortOf(one) === 'App' ? appInfoOf(one, embeds, times) : undefined))
        : undefined,
      pods: shows('pods')
        ? new LazyList(own, (one) => (sortOf(one) === 'Pod' ? podStatusOf(one) : undefined))
        : undefined,
      groups: shows('groups')
        ? new LazyList([...inner], (one) => groupOf(one, membersOf(members, one)))
        : undefined,
    };
  };
  return { body: groupOf(name, all) };
}

export async function listGroupVersions(request: MarathonRequest, name: string): Promise<Answer> {
  return { body: [versionOfAll(membersOf(await request.all(), name))] };
}

/** The group that a request is about, and its JSON with an absolute id. */
function targetOf(
  request: MarathonRequest,
  path: string,
  isCreation: boolean,
): [string, Record<string, unknown>] {
  const { id = '.', ...rest } = request.object();
  if (typeof id !== 'string') throw invalid([{ path: ['id'], text: 'must be text' }]);
  const name = isCreation || path === '' ? resolveId(id, path) : path;
  return [name, { ...rest, id: `/${name}` }];
}

function contentOf(json: unknown): GroupContent {
  const content = readGroup(json);
  if (content.problems.length > 0) throw invalid(content.problems);
  return content;
}

function specsOf({ apps }: GroupContent, known: readonly Entry[]): Promise<ServiceSpec[]> {
  return inTurns(apps, (app) => {
    const { json, group } = app;
    if (!isRecord(json) || typeof json['id'] !== 'string') return valid(fromGroupApp(app));
    const name = resolveId(json['id'], group);
    return valid(
      fromGroupApp(
        app,
        updatedApp(
          known.find((one) => one.name === name),
          json,
          false,
          group,
        ),
      ),
    );
  });
}

export async function createGroup(request: MarathonRequest, path: string): Promise<Answer> {
  const [name, json] = targetOf(request, path, true);
  const known = await request.all();
  if (known.some((one) => isInGroup(one.name, name)))
    throw new Refusal(409, `Group /${name} is already created. Use PUT to change this group.`);
  const specs = await specsOf(contentOf(json), known);
  return deploymentAnswer(await commit(request, known, specs), 201);
}

/** A group's `apps` and `groups` replace those that it had. A list that is left out stays as it is, and so do pods. */
function leftOut(known: readonly Entry[], { groups }: GroupContent, specs: readonly ServiceSpec[]): Entry[] {
  const kept = new Set(specs.map(({ name }) => name));
  return known.filter((one) => {
    const nearest = groups.findLast(({ name }) => isInGroup(one.name, name));
    if (nearest === undefined || kept.has(one.name) || sortOf(one) === 'Pod') return false;
    return parentOf(one.name) === nearest.name ? nearest.listsApps : nearest.listsGroups;
  });
}

function scaled(members: readonly Entry[], factor: unknown): ServiceSpec[] {
  if (typeof factor !== 'number' || factor < 0)
    throw invalid([{ path: ['scaleBy'], text: 'must be a number, at least 0' }]);
  return members.flatMap(({ spec }) =>
    spec.instances === 'per-agent' ? [] : [{ ...spec, instances: Math.ceil(spec.instances * factor) }],
  );
}

export async function updateGroup(request: MarathonRequest, path: string): Promise<Answer> {
  const [name, { scaleBy, ...json }] = targetOf(request, path, false);
  const known = await request.all();
  const others = Object.keys(json).filter((key) => key !== 'id');
  if (scaleBy !== undefined && others.length > 0)
    throw invalid([{ path: ['scaleBy'], text: `does not go with ${others.join(', ')}` }]);
  if (others.join() === 'version')
    throw invalid([
      { path: ['version'], text: 'is not supported for groups: return each app to its version' },
    ]);
  const content = contentOf(json);
  const specs =
    scaleBy === undefined ? await specsOf(content, known) : scaled(membersOf(known, name), scaleBy);
  const removed = leftOut(known, content, specs);
  if (request.flag('dryRun'))
    return { body: { steps: [{ actions: await plannedActions(request, known, specs, removed) }] } };
  return deploymentAnswer(await commit(request, known, specs, removed));
}

const ACTIONS: Readonly<Record<string, string>> = {
  create: 'StartApplication',
  update: 'RestartApplication',
  scale: 'ScaleApplication',
  delete: 'StopApplication',
};

async function plannedActions(
  request: MarathonRequest,
  known: readonly Entry[],
  specs: readonly ServiceSpec[],
  removed: readonly Entry[],
): Promise<object[]> {
  const { changes } = await request.call('apply', {
    ...applyRequestOf(known, specs, removed),
    dry_run: true,
    abandon_volumes: request.flag('abandonVolumes'),
  });
  return changes
    .filter(({ action }) => action !== 'none')
    .map(({ action, name }) => ({ action: ACTIONS[action], app: `/${name}` }));
}

export async function deleteGroup(request: MarathonRequest, name: string): Promise<Answer> {
  const known = await request.all();
  return deploymentAnswer(await commit(request, known, [], membersOf(known, name)));
}
