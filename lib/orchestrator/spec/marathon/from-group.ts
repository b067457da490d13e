import { z } from 'zod';
import type { KeyPath, Problem } from '../../../documents/index.js';
import type { ServiceSpec } from '../service.js';
import { parsed, reported, resolveId, unsupported, type Translated } from './common.js';
import { fromApp } from './from-app.js';

const groupSchema = z.strictObject({
  id: z.string().default('.'),
  apps: z.array(z.unknown()).optional(),
  groups: z.array(z.unknown()).optional(),
  dependencies: z.array(z.string()).default([]),
  enforceRole: unsupported(false),
  pods: reported,
  version: reported,
});

export function isInGroup(name: string, group: string): boolean {
  return group === '' || name.startsWith(`${group}/`);
}

export interface GroupContent {
  /** `at` is the app's place in the group's JSON. */
  readonly apps: { readonly spec: ServiceSpec; readonly at: KeyPath }[];
  /** Outer groups come first. */
  readonly groups: { readonly name: string; readonly listsApps: boolean; readonly listsGroups: boolean }[];
  readonly problems: Problem[];
}

/** The apps of a group and of the groups in it. Each app inherits the dependencies of its groups. */
export function fromGroup(
  json: unknown,
  parent: string,
  translateApp: (app: unknown, group: string) => Translated = fromApp,
): GroupContent {
  const content: GroupContent = { apps: [], groups: [], problems: [] };
  const report = (at: KeyPath, problems: readonly Problem[]): void => {
    for (const one of problems)
      content.problems.push({
        text: one.text,
        path: [...at, ...one.path],
        at: [...at, ...(one.at ?? one.path)],
      });
  };
  const walk = (node: unknown, above: string, at: KeyPath, inherited: readonly string[]): void => {
    const { value: group, problems } = parsed(groupSchema, node);
    if (group === undefined) return report(at, problems);
    const name = resolveId(group.id, above);
    if (name !== above && !isInGroup(name, above))
      return report(at, [{ path: ['id'], text: `must be inside its group, /${above}` }]);
    content.groups.push({
      name,
      listsApps: group.apps !== undefined,
      listsGroups: group.groups !== undefined,
    });
    const dependencies = [...inherited, ...group.dependencies.map((id) => resolveId(id, name))];
    for (const [i, app] of (group.apps ?? []).entries()) {
      const place = [...at, 'apps', i];
      const { spec, problems } = translateApp(app, name);
      if (spec === undefined) report(place, problems);
      else if (!isInGroup(spec.name, name))
        report(place, [{ path: ['id'], text: `must be inside its group, /${name}` }]);
      else
        content.apps.push({
          spec: { ...spec, dependsOn: [...new Set([...spec.dependsOn, ...dependencies])] },
          at: place,
        });
    }
    for (const [i, inner] of (group.groups ?? []).entries())
      walk(inner, name, [...at, 'groups', i], dependencies);
  };
  walk(json, parent, [], []);
  return content;
}

/** Replaces each dependency on a group by dependencies on the group's services, out of `names`. */
export function withGroupsExpanded(spec: ServiceSpec, names: readonly string[]): ServiceSpec {
  const dependsOn = spec.dependsOn.flatMap((dependency) => {
    const members = names.includes(dependency)
      ? []
      : names.filter((name) => isInGroup(name, dependency) && name !== spec.name);
    return members.length > 0 ? members : [dependency];
  });
  return { ...spec, dependsOn: [...new Set(dependsOn)] };
}
