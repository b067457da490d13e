// /v2/apps
import { isRecord } from '../../../documents/index.js';
import { decodeSpec, type ServiceSpec } from '../../../spec/index.js';
import { fromApp, isInGroup, isPod, resolveId, toApp } from '../../../spec/marathon/index.js';
import {
  checkUnlocked,
  commit,
  deployedFor,
  deploymentAnswer,
  inTurns,
  updatedApp,
  valid,
} from './changes.js';
import { LazyList } from './long-json.js';
import { Refusal, invalid, type Answer, type Entry, type MarathonRequest, type Sort } from './request.js';
import { labelSelector } from './selectors.js';
import { appInfoOf, embedsOf, timestamp, versionOf, versionTimes } from './views.js';

async function infoMaker(
  request: MarathonRequest,
  entries: readonly Entry[],
  ...embeds: string[]
): Promise<(entry: Entry) => object> {
  const [wanted, times] = [embedsOf(request, ...embeds), await versionTimes(request, entries)];
  return (entry) => appInfoOf(entry, wanted, times);
}

async function infoOf(request: MarathonRequest, name: string): Promise<object> {
  const entry = await request.get(name, 'App');
  return (await infoMaker(request, [entry], 'tasks', 'lastTaskFailure'))(entry);
}

export async function listApps(request: MarathonRequest): Promise<Answer> {
  const { query } = request;
  const contains = (text: unknown, parameter: string): boolean =>
    !query.has(parameter) ||
    (typeof text === 'string' && text.toLowerCase().includes(query.get(parameter)!.toLowerCase()));
  const hasLabels = labelSelector(query.get('label') ?? '');
  const matches = ({ name, spec }: Entry): boolean =>
    !isPod(spec) && contains(`/${name}`, 'id') && contains(spec.command, 'cmd') && hasLabels(spec.labels);
  const all = await request.all();
  const info = await infoMaker(request, all);
  return { body: { apps: new LazyList(all, (one) => (matches(one) ? info(one) : undefined)) } };
}

export async function listAppsOfGroup(request: MarathonRequest, group: string): Promise<Answer> {
  const apps = (await request.all('App')).filter(({ name }) => isInGroup(name, group));
  return { body: { '*': new LazyList(apps, await infoMaker(request, apps, 'tasks', 'lastTaskFailure')) } };
}

export async function showApp(request: MarathonRequest, name: string): Promise<Answer> {
  return { body: { app: await infoOf(request, name) } };
}

export async function createApp(request: MarathonRequest): Promise<Answer> {
  const spec = valid(fromApp(request.object()));
  const known = await request.all();
  if (known.some(({ name }) => name === spec.name))
    throw new Refusal(409, `An app with id [/${spec.name}] already exists.`);
  const deployed = await commit(request, known, [spec]);
  const app = await infoOf(request, spec.name);
  const answer = deploymentAnswer(deployed, 201, { ...app, deployments: [{ id: deployed.deploymentId }] });
  return { ...answer, headers: { ...answer.headers, location: `/v2/apps/${spec.name}` } };
}

/** The versions of a service by their times, newest first. Scaling gives the current one a later time too. */
export async function versionsOf(request: MarathonRequest, entry: Entry): Promise<Map<string, ServiceSpec>> {
  const { versions } = await request.call('listVersions', { name: entry.name });
  const earlier = versions.map(
    ({ created_ms, spec_json }) => [timestamp(created_ms), decodeSpec(spec_json) as ServiceSpec] as const,
  );
  return new Map([[versionOf(entry), entry.spec], ...earlier]);
}

export async function specAt(
  request: MarathonRequest,
  entry: Entry,
  sort: Sort,
  version: string,
): Promise<ServiceSpec> {
  const ms = Date.parse(version);
  const spec = Number.isNaN(ms) ? undefined : (await versionsOf(request, entry)).get(timestamp(ms));
  if (spec === undefined)
    throw new Refusal(404, `${sort} '/${entry.name}' does not exist in version ${version}`);
  return spec;
}

async function updated(
  request: MarathonRequest,
  known: readonly Entry[],
  name: string,
  update: Record<string, unknown>,
  isPatch: boolean,
): Promise<ServiceSpec> {
  const current = known.find((one) => one.name === name);
  const { id: _, version, ...rest } = update;
  const isRollback = typeof version === 'string' && Object.keys(rest).length === 0;
  if (current === undefined && (isPatch || isRollback))
    throw new Refusal(404, `App '/${name}' does not exist`);
  if (current !== undefined && isRollback) return specAt(request, current, 'App', version);
  return valid(
    updatedApp(current, { ...rest, id: `/${name}` }, isPatch || request.flag('partialUpdate', true)),
  );
}

export function updateApp(isPatch: boolean) {
  return async (request: MarathonRequest, name: string): Promise<Answer> => {
    const known = await request.all();
    const spec = await updated(request, known, name, request.object(), isPatch);
    return deploymentAnswer(
      await commit(request, known, [spec]),
      known.some((one) => one.name === name) ? 200 : 201,
    );
  };
}

export function updateApps(isPatch: boolean) {
  return async (request: MarathonRequest): Promise<Answer> => {
    const updates = request.json();
    if (!Array.isArray(updates)) throw new Refusal(400, 'The body must be a JSON array of apps');
    const known = await request.all();
    const specs = await inTurns(updates, (update: unknown, i) => {
      if (!isRecord(update) || typeof update['id'] !== 'string')
        throw invalid([{ path: [i, 'id'], text: 'is required' }]);
      return updated(request, known, resolveId(update['id'], ''), update, isPatch);
    });
    return deploymentAnswer(await commit(request, known, specs));
  };
}

export async function deleteApp(request: MarathonRequest, name: string): Promise<Answer> {
  return deploymentAnswer(await commit(request, [], [], [await request.get(name, 'App')]));
}

export async function restartApp(request: MarathonRequest, name: string): Promise<Answer> {
  checkUnlocked(request, [await request.get(name, 'App')]);
  await request.call('restartService', { name });
  return deploymentAnswer(await deployedFor(request, [name]));
}

export async function listAppVersions(request: MarathonRequest, name: string): Promise<Answer> {
  return { body: { versions: [...(await versionsOf(request, await request.get(name, 'App'))).keys()] } };
}

export async function showAppVersion(
  request: MarathonRequest,
  name: string,
  version: string,
): Promise<Answer> {
  const entry = await request.get(name, 'App');
  const spec = await specAt(request, entry, 'App', version);
  return {
    body: { ...toApp(spec, spec.instances === 'per-agent' ? entry.desired : spec.instances), version },
  };
}
