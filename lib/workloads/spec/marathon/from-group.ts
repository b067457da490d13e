import { z } from 'zod';
import { index } from '../../../base/primitives/index.js';
import { isRecord, type KeyPath, type Problem } from '../../../base/documents/index.js';
import type { ServiceSpec } from '../service.js';
import { reportedField, resolveId } from './common.js';
import { fromApp } from './from-app.js';
import { parseLeniently } from './reading.js';
import type { Translated } from './translate.js';

const groupSchema = z.looseObject({
  id: z.string().default('.'),
  apps: z.array(z.unknown()).optional(),
  groups: z.array(z.unknown()).optional(),
  dependencies: z.array(z.string()).max(256).default([]),
  enforceRole: z.boolean().default(false),
  pods: reportedField,
  version: reportedField,
});

export function isInGroup(name: string, group: string): boolean {
  return group === '' || name.startsWith(`${group}/`);
}

/** An app of a group, before it is translated. */
export interface GroupApp {
  readonly json: unknown;
  readonly group: string;
  /** The app's path in the JSON of the outermost group. */
  readonly at: KeyPath;
  /** The dependencies that the app inherits from its groups. */
  readonly dependencies: readonly string[];
}

export interface GroupContent {
  readonly apps: GroupApp[];
  /** All groups, outer ones first. `listsApps` and `listsGroups` say whether the JSON has the keys `apps` and `groups`. */
  readonly groups: { readonly name: string; readonly listsApps: boolean; readonly listsGroups: boolean }[];
  readonly problems: Problem[];
  /** The warnings about the groups themselves, and not about their apps. */
  readonly warnings: Problem[];
}

function below(at: KeyPath, problems: readonly Problem[]): Problem[] {
  return problems.map((one) => ({
    text: one.text,
    path: [...at, ...one.path],
    at: [...at, ...(one.at ?? one.path)],
  }));
}

function outside(at: KeyPath, group: string): Problem {
  return { path: [...at, 'id'], text: `must be inside its group, /${group}` };
}

const MAX_GROUPS = 1000;

/** Collects the apps of a Marathon group and of the groups inside it. */
export function readGroup(json: unknown): GroupContent {
  const content: GroupContent = { apps: [], groups: [], problems: [], warnings: [] };
  let count = 0;
  const enforcing = new Set<string>();
  const walk = (node: unknown, above: string, at: KeyPath, inherited: readonly string[]): unknown => {
    if (++count > MAX_GROUPS)
      return (
        count === MAX_GROUPS + 1 &&
        content.problems.push({ path: at, text: `is beyond the limit of ${MAX_GROUPS} groups` })
      );
    const { value: group, problems, warnings } = parseLeniently(groupSchema, node);
    if (group === undefined) return content.problems.push(...below(at, problems));
    const name = resolveId(group.id, above);
    if (name !== above && !isInGroup(name, above)) return content.problems.push(outside(at, above));
    if (group.enforceRole) {
      if (name === '' || name.includes('/'))
        return content.problems.push({
          path: [...at, 'enforceRole'],
          text: 'is only for a top-level group, as in Marathon',
        });
      enforcing.add(name);
      const text = `gives the role ${name} to the apps here that name none, but does not restrict later ones`;
      warnings.push({ path: ['enforceRole'], text });
    }
    content.warnings.push(...below(at, warnings));
    const role = name.split('/')[0]!;
    const withRole = (app: unknown): unknown =>
      enforcing.has(role) && isRecord(app) ? { role, ...app } : app;
    content.groups.push({
      name,
      listsApps: group.apps !== undefined,
      listsGroups: group.groups !== undefined,
    });
    const dependencies = [...inherited, ...group.dependencies.map((id) => resolveId(id, name))];
    group.apps?.forEach((app, i) =>
      content.apps.push({ json: withRole(app), group: name, at: [...at, 'apps', i], dependencies }),
    );
    return group.groups?.forEach((inner, i) => walk(inner, name, [...at, 'groups', i], dependencies));
  };
  walk(json, '', [], []);
  return content;
}

/** Translates an app of a group, and adds its groups' dependencies. The paths of problems begin at the outermost group. */
export function fromGroupApp(
  app: GroupApp,
  { spec, warnings = [], problems }: Translated = fromApp(app.json, app.group),
): Translated {
  if (spec === undefined) return { problems: below(app.at, problems) };
  if (!isInGroup(spec.name, app.group)) return { problems: [outside(app.at, app.group)] };
  const dependsOn = [...new Set([...spec.dependsOn, ...app.dependencies])];
  return { spec: { ...spec, dependsOn }, warnings: below(app.at, warnings) };
}

/**
 * Returns a function that replaces a spec's dependencies on groups with dependencies on their services. `names` lists
 * all services.
 */
export function groupExpander(names: readonly string[]): (spec: ServiceSpec) => ServiceSpec {
  const services = new Set(names);
  const members = new Map<string, Set<string>>([['', services]]);
  for (const name of services) {
    for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1))
      index(members, name.slice(0, end), name);
  }
  return (spec) => {
    const dependsOn = spec.dependsOn.flatMap((dependency) => {
      const all = services.has(dependency) ? [] : [...(members.get(dependency) ?? [])];
      const others = all.filter((name) => name !== spec.name);
      return others.length > 0 ? others : [dependency];
    });
    return { ...spec, dependsOn: [...new Set(dependsOn)] };
  };
}
