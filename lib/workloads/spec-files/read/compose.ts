/** Turns a Compose project into validated specs, and reports their faults at the lines of the Compose files. */
import path from 'node:path';
import {
  MAX_FILE_BYTES,
  decodeText,
  keyed,
  type KeyPath,
  type Problem,
} from '../../../base/documents/index.js';
import {
  MAX_BUNDLE_BYTES,
  balancerSecrets,
  launchProblems,
  pastScheduleWarnings,
  specRefusals,
  type Spec,
} from '../../spec/index.js';
import type { LoadedProject } from '../compose/load/index.js';
import {
  mapProject,
  type ComposeAnswers,
  type MappedProject,
  type MappedWorkload,
  type ComposeNeeds,
} from '../compose/map/index.js';
import type { LoadedSpec } from './loaded.js';
import { readNative } from './native.js';
import { badSpecError } from './refusal.js';
import { storedKind } from '../../spec/compat/index.js';

export interface ComposeSpecs extends Pick<MappedProject, 'roleless' | 'inactive' | 'notes'> {
  readonly source: LoadedProject;
  readonly group: string;
  /** The owner label for the specs, `compose:PROJECT`. A prune deletes only specs with the same manager. */
  readonly manager: string;
  readonly answers: ComposeAnswers;
  readonly needs: ComposeNeeds;
  readonly loaded: LoadedSpec[];
  /** The project's warnings, each in the form `compose.yaml: line 7: key: text`. */
  readonly warnings: readonly string[];
}

/**
 * The spec keys whose warnings are suppressed for a Compose project. Those warnings would only be about Compose's
 * syntax, or about secrets that `apply` is about to set.
 */
const AS_IN_COMPOSE = new Set<unknown>(['command', 'args', 'env', 'secretFiles', 'networkShares']);

/**
 * Returns whether the key names a route's secret that the project itself sets. A dry run would wrongly warn that such a
 * secret is missing, because `apply` stores it only afterwards.
 */
function namesOwnSecret(spec: Spec, key: KeyPath, { secrets }: ComposeNeeds): boolean {
  const named = balancerSecrets(spec).find(({ path }) => path.join() === key.join());
  return secrets.some(({ name, value }) => name === named?.secret && value !== null);
}

function placeIn(source: LoadedProject, key: KeyPath): string {
  const { file, line } = source.locate(key);
  return `${file}: line ${line}`;
}

/** Formats problems as `compose.yaml: line 7: key: text`, without repeats and sorted by file and line. */
export function composeLines(source: LoadedProject, problems: readonly Problem[]): string[] {
  const placed = problems.map((one) => ({ ...source.locate(one.at ?? one.path), text: keyed(one) }));
  placed.sort((a, b) => (a.file === b.file ? a.line - b.line : a.file < b.file ? -1 : 1));
  return [...new Set(placed.map(({ file, line, text }) => `${file}: line ${line}: ${text}`))];
}

/** Rewords a problem of the spec as a problem of the Compose key that it comes from. */
function inProject({ originOf }: MappedWorkload, { path, at, text }: Problem): Problem {
  const origin = originOf(at ?? path);
  const isSameKey = origin.includes('x-tepui') || path.length === 0 || origin.includes(path[0]!);
  return { path: origin, text: isSameKey ? text : `as the spec's ${keyed({ path, text })}` };
}

/**
 * Returns the kinds and names that a project defines, even if it cannot be applied now, as when a secret's file is
 * missing.
 */
export function composeNames(source: LoadedProject): Pick<Spec, 'kind' | 'name'>[] {
  return mapProject(source).workloads.map(
    ({ content: { kind, name } }) => ({ kind: storedKind(kind), name }) as Spec,
  );
}

/** Maps a project to specs and validates them. Throws BAD_SPEC with every fault. */
export function composeSpecs(source: LoadedProject, answers: ComposeAnswers = {}): ComposeSpecs {
  const { group, workloads, needs, roleless, inactive, ...mapped } = mapProject(source, answers);
  const [errors, warnings] = [[...mapped.errors], [...mapped.warnings]];
  const refused = new Set(
    errors.flatMap(({ path }) => path.map((_, i) => JSON.stringify(path.slice(0, i + 1)))),
  );
  const loaded = workloads.flatMap((workload): LoadedSpec[] => {
    const { at, content, originOf } = workload;
    // Skip a workload that the mapper has refused. Its spec is incomplete, and its faults would only repeat that error.
    if (refused.has(JSON.stringify(at))) return [];
    const read = (name: string): string => {
      const file = path.resolve(source.directoryAt([...at, 'x-tepui']), name);
      const bytes = source.files.read(file, MAX_FILE_BYTES);
      return decodeText(name, bytes, { code: 'BAD_SPEC', noun: 'spec' }).text.replaceAll('\r\n', '\n');
    };
    const { spec, problems, warnings: doubts } = readNative(content, read);
    const faults = spec === undefined ? problems : [...specRefusals(spec), ...launchProblems(spec)];
    errors.push(...faults.map((one) => inProject(workload, one)));
    if (spec === undefined) return [];
    warnings.push(
      ...[...doubts, ...pastScheduleWarnings(spec, Date.now())].map((one) => inProject(workload, one)),
    );
    return [
      {
        spec,
        locate: (key) => placeIn(source, originOf(key)),
        originOf,
        warnings: [],
        isExempt: (key) =>
          // Suppress the warning that another project manages a volume outside this one. Projects may share such a
          // volume, and none prunes it.
          key.join('') === ''
            ? !spec.name.startsWith(`${group}/`)
            : (AS_IN_COMPOSE.has(key[0]) && !originOf(key).includes('x-tepui')) ||
              namesOwnSecret(spec, key, needs),
      },
    ];
  });
  if (errors.length > 0) {
    // Add the loader's warnings for the same lines, since one may be the cause, such as a variable that is not set.
    const places = new Set(errors.map((one) => placeIn(source, one.at ?? one.path)));
    const causes = source.warnings.filter((line) => places.has(/^.*?: line \d+/.exec(line)?.[0] ?? ''));
    throw badSpecError([...composeLines(source, errors), ...causes]);
  }
  return {
    source,
    group,
    manager: `compose:${source.project.name}`,
    answers,
    needs,
    roleless,
    inactive,
    notes: mapped.notes,
    loaded,
    warnings: [...source.warnings, ...composeLines(source, warnings)],
  };
}

/** Throws BAD_SPEC if a service's files need an upload. Callers other than `tepui apply` use it, since they cannot upload. */
export function refuseUploads({ source, needs }: ComposeSpecs): void {
  const text = `the service's files do not fit into a spec, which holds ${MAX_BUNDLE_BYTES / 1024} KiB after compression. Run \`tepui apply\` on the Compose file, or put the files into the image`;
  const problems = needs.uploads.map(({ at }) => ({ path: at, text }));
  if (problems.length > 0) throw badSpecError(composeLines(source, problems));
}
