// Reads the bodies of requests and translates them to specs. All of it runs in the parser thread.
import { TepuiError } from '../../../../base/primitives/index.js';
import { isRecord, keyed } from '../../../../base/documents/index.js';
import { decodeSpec, type ServiceSpec } from '../../../../workloads/spec/index.js';
import {
  fromApp,
  fromGroupApp,
  fromPod,
  readGroup,
  resolveId,
  toApp,
  toPod,
  mergeMarathonUpdate,
  withServicePorts,
  withoutAssignedPorts,
  withoutNulls,
  type AssignedPorts,
  type GroupContent,
  type Translated,
} from '../../../../workloads/spec/marathon/index.js';
import { WARNINGS_SENT } from '../warning-header.js';
import { MarathonError, invalid, sortOf, type MarathonService, type Translation } from './request.js';

const MAX_APPS = 1000;
const MAX_IDS = 100_000;
/** Of a group once each app and inner group has the names and dependencies of the groups around it. */
const MAX_GROUP_CHARACTERS = 16 << 20;

/** What translation needs to know of an existing service. */
export type Current = Pick<MarathonService, 'name' | 'spec_json' | 'desired'> & {
  readonly assigned: AssignedPorts | undefined;
};

export function currentOf(entry: MarathonService | undefined): Current | undefined {
  return (
    entry && {
      name: entry.name,
      spec_json: entry.spec_json,
      desired: entry.desired,
      assigned: entry.service_ports?.assigned,
    }
  );
}

/** A Refusal leaves the thread as the field `answer` of an error. */
function task<Input, Output>(
  name: string,
  run: (input: Input, warnings: string[]) => Output,
): Translation<Input, Output> {
  return {
    name: `marathon-${name}`,
    run(input) {
      try {
        const warnings: string[] = [];
        return { output: run(input, warnings), warnings };
      } catch (error) {
        if (!(error instanceof MarathonError)) throw error;
        throw new TepuiError('INVALID_ARGUMENT', error.message, { fields: { answer: error.answer } });
      }
    },
  };
}

function parseBody(text: string): unknown {
  try {
    return withoutNulls(JSON.parse(text));
  } catch (error) {
    throw new MarathonError(400, `Invalid JSON: ${(error as Error).message}`);
  }
}

function parseObject(text: string): Record<string, unknown> {
  const json = parseBody(text);
  if (!isRecord(json)) throw new MarathonError(400, 'The body must be a JSON object');
  return json;
}

/** Adds the definition's warnings to `sent`. */
function valid({ spec, problems, warnings = [] }: Translated, sent: string[]): ServiceSpec {
  if (spec === undefined) throw invalid(problems);
  sent.push(...warnings.slice(0, WARNINGS_SENT).map((one) => `/${spec.name}: ${keyed(one)}`));
  return spec;
}

function checkAppCount(apps: readonly unknown[]): void {
  if (apps.length > MAX_APPS) throw new MarathonError(413, `One request takes ${MAX_APPS} apps; split it`);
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
function updatedApp(
  current: Current | undefined,
  update: Record<string, unknown>,
  partial: boolean,
  group = '',
): Translated {
  if (current === undefined) return fromApp(update, group);
  const spec = decodeSpec(current.spec_json) as ServiceSpec;
  if (sortOf({ spec }) === 'Pod') throw new MarathonError(409, `'/${current.name}' is a pod: use /v2/pods`);
  const shown = withServicePorts(toApp(spec, current.desired), spec, current.assigned);
  const read = (json: unknown, within = ''): Translated => {
    const one = fromApp(json, within);
    return one.spec === undefined ? one : { ...one, spec: withoutAssignedPorts(one.spec, current.assigned) };
  };
  return mergeMarathonUpdate(spec, read(shown), read(partial ? overlaid(shown, update) : update, group));
}

export const NEW_APP = task('new-app', (text: string, warnings) =>
  valid(fromApp(parseObject(text)), warnings),
);

/** The JSON that a request has for one app. */
export interface AppText {
  readonly name: string;
  readonly text: string;
}

export const SPLIT_APPS = task('split-apps', (text: string): AppText[] => {
  const updates = parseBody(text);
  if (!Array.isArray(updates)) throw new MarathonError(400, 'The body must be a JSON array of apps');
  checkAppCount(updates);
  return updates.map((update: unknown, i) => {
    if (!isRecord(update) || typeof update['id'] !== 'string')
      throw invalid([{ path: [i, 'id'], text: 'is required' }]);
    return { name: resolveId(update['id'], ''), text: JSON.stringify(update) };
  });
});

interface AppUpdate extends AppText {
  readonly current: Current | undefined;
  readonly isPatch: boolean;
  readonly partial: boolean;
}

/** Gives the new spec, or the version that the app is to return to. */
export const UPDATE_APP = task('update-app', (update: AppUpdate, warnings): ServiceSpec | string => {
  const { name, current, isPatch, partial } = update;
  const { id: _, version, ...rest } = parseObject(update.text);
  const isRollback = typeof version === 'string' && Object.keys(rest).length === 0;
  if (current === undefined && (isPatch || isRollback))
    throw new MarathonError(404, `App '/${name}' does not exist`);
  return isRollback ? version : valid(updatedApp(current, { ...rest, id: `/${name}` }, partial), warnings);
});

export const NEW_POD = task('new-pod', (text: string, warnings) =>
  valid(fromPod(parseObject(text)), warnings),
);

export const UPDATE_POD = task(
  'update-pod',
  ({ name, text, current }: AppText & { readonly current: Current | undefined }, warnings) => {
    const sent = fromPod({ id: `/${name}`, ...parseObject(text) });
    if (valid(sent, []).name !== name)
      throw new MarathonError(
        400,
        `'/${name}' does not match the id of the definition, '/${sent.spec?.name}'`,
      );
    if (current === undefined) return valid(sent, warnings);
    const spec = decodeSpec(current.spec_json) as ServiceSpec;
    if (sortOf({ spec }) === 'App') throw new MarathonError(409, `'/${name}' is an app: use /v2/apps`);
    return valid(mergeMarathonUpdate(spec, fromPod(toPod(spec, current.desired)), sent), warnings);
  },
);

export interface GroupBody {
  readonly name: string;
  readonly scaleBy: number | undefined;
  readonly groups: GroupContent['groups'];
  /** Each text is a `GroupApp`. */
  readonly apps: readonly AppText[];
}

export const SPLIT_GROUP = task(
  'split-group',
  ({ text, path, isCreation }: { text: string; path: string; isCreation: boolean }): GroupBody => {
    const { id = '.', ...fields } = parseObject(text);
    if (typeof id !== 'string') throw invalid([{ path: ['id'], text: 'must be text' }]);
    const name = isCreation || path === '' ? resolveId(id, path) : path;
    const scaleBy = isCreation ? undefined : scaleFactor(fields);
    const { apps, groups, problems } = readGroup({ ...(scaleBy === undefined && fields), id: `/${name}` });
    if (problems.length > 0) throw invalid(problems);
    checkAppCount(apps);
    let size = 0;
    const counted = (one: string): string => {
      if ((size += one.length) <= MAX_GROUP_CHARACTERS) return one;
      throw new MarathonError(
        413,
        `With what its apps inherit, the group has over ${MAX_GROUP_CHARACTERS} characters; split it`,
      );
    };
    for (const group of groups) counted(group.name);
    const texts = apps.map((app) => ({
      name: isNamed(app.json) ? counted(resolveId(app.json.id, app.group)) : '',
      text: counted(JSON.stringify(app)),
    }));
    return { name, scaleBy, groups, apps: texts };
  },
);

/** Groups cannot enforce a role, so there is nothing to change. */
export const GROUP_PATCH = task('group-patch', (text: string): null => {
  if (parseObject(text)['enforceRole'] === true)
    throw invalid([{ path: ['enforceRole'], text: 'is not supported: give each app its role' }]);
  return null;
});

function isNamed(json: unknown): json is Record<string, unknown> & { id: string } {
  return isRecord(json) && typeof json['id'] === 'string';
}

function scaleFactor({ scaleBy, ...rest }: Record<string, unknown>): number | undefined {
  const others = Object.keys(rest).slice(0, 20);
  if (scaleBy !== undefined && others.length > 0)
    throw invalid([{ path: ['scaleBy'], text: `does not go with ${others.join(', ')}` }]);
  if (others.join() === 'version')
    throw invalid([
      { path: ['version'], text: 'is not supported for groups: return each app to its version' },
    ]);
  if (scaleBy === undefined || (typeof scaleBy === 'number' && scaleBy >= 0)) return scaleBy;
  throw invalid([{ path: ['scaleBy'], text: 'must be a number, at least 0' }]);
}

export const GROUP_APP = task(
  'group-app',
  ({ text, current }: { text: string; current: Current | undefined }, warnings) => {
    const app = JSON.parse(text) as GroupContent['apps'][number];
    const { json, group } = app;
    return valid(
      fromGroupApp(app, isNamed(json) ? updatedApp(current, json, false, group) : undefined),
      warnings,
    );
  },
);

function idSet(ids: readonly unknown[]): Set<string> {
  if (ids.length > MAX_IDS) throw new MarathonError(413, `One request takes ${MAX_IDS} ids; split it`);
  return new Set(ids.filter((id) => typeof id === 'string'));
}

export const INSTANCE_IDS = task('instance-ids', (text: string) => {
  const ids = parseBody(text);
  if (!Array.isArray(ids)) throw new MarathonError(400, 'The body must be a JSON array of instance ids');
  return idSet(ids);
});

export const TASK_IDS = task('task-ids', (text: string) => {
  const { ids } = parseObject(text);
  if (!Array.isArray(ids)) throw invalid([{ path: ['ids'], text: 'must be a list of task ids' }]);
  return idSet(ids);
});
