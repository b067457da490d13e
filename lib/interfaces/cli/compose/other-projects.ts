/** Finds what a project would share with other projects, since `--project-name` changes no name that the file gives. */
import { isPathWithin } from '../../../base/primitives/index.js';
import type { Problem } from '../../../base/documents/index.js';
import { kindOf, usesSecret, writtenShares, type Spec } from '../../../workloads/spec/index.js';
import {
  composeLines,
  isHostDataPath,
  badSpecError,
  type ComposeSpecs,
} from '../../../workloads/spec-files/read/index.js';
import { volumeAt } from './mount-changes.js';
import { compareWithStored } from './secrets.js';
import type { ComposeFindings, StepRun } from './steps.js';
import { listVolumes } from './volumes.js';

interface Sharable {
  readonly at: Problem['path'];
  readonly noun: string;
  readonly remedy: string;
  readonly isUsedBy: (spec: Spec) => boolean;
  /** Its name, if it is one. */
  readonly volume?: string;
  readonly secret?: string;
}

/** By name. */
interface Contents {
  /** Those whose stored value the project would replace. */
  readonly changedSecrets?: ReadonlySet<string>;
  /** Those that a task has had. */
  readonly usedVolumes?: ReadonlySet<string>;
}

const SEPARATE = 'To keep the projects apart, remove its `name`, or put ${COMPOSE_PROJECT_NAME} in it';
const RENAME = `${SEPARATE}. To share it, write \`external: true\``;
const MOVE = 'To keep the projects apart, put ${COMPOSE_PROJECT_NAME} in its path';

export async function otherProjectStep({ operator, project }: StepRun): Promise<ComposeFindings> {
  if (sharables(project).length === 0) return {};
  const listed = await operator.services.list({ details: true });
  const changedSecrets = new Set<string>();
  for (const { name, value } of project.needs.secrets) {
    if (value === null || name.startsWith(`${project.group}/`)) continue;
    const { updated_ms: version, equal } = await compareWithStored(operator, name, value);
    if (version !== 0 && !equal) changedSecrets.add(name);
  }
  const volumes = [...(await listVolumes(operator)).values()];
  const usedVolumes = new Set(volumes.flatMap(({ name, wasUsed }) => (wasUsed ? name : [])));
  return checkSharing(
    project,
    listed.items.flatMap(({ state, spec }) => (state === 'deleting' ? [] : (spec ?? []))),
    { changedSecrets, usedVolumes },
  );
}

/**
 * Different projects share things on purpose, and get a note. A project with a service of the same name is a second copy, such
 * as staging. Throws BAD_SPEC if such a copy would begin to write to the other's volume, or overwrite its secret.
 */
export function checkSharing(
  project: ComposeSpecs,
  stored: readonly Spec[],
  { changedSecrets, usedVolumes }: Contents = {},
): ComposeFindings {
  const { group, loaded, answers, source } = project;
  const foreign = stored.filter(({ name }) => !name.startsWith(`${group}/`));
  const [errors, warnings, notes]: [Problem[], Problem[], Problem[]] = [[], [], []];
  for (const { at, noun, remedy, isUsedBy, volume, secret } of sharables(project)) {
    const own = loaded.map(({ spec }) => spec).filter(isUsedBy);
    const others = foreign.filter(isUsedBy);
    if (own.length === 0) continue;
    const isNew = ![...(answers.deployed?.values() ?? [])].some(isUsedBy);
    // Nothing records whose data it is, and it may be this project's own.
    if (others.length === 0 && isNew && volume !== undefined && usedVolumes?.has(volume) === true)
      notes.push({
        path: at,
        text: `${noun} already has data, which may be another project's, and this project will write to it. ${SEPARATE}`,
      });
    if (others.length === 0) continue;
    const twin = others.find((other) => own.some((spec) => withoutProject(spec) === withoutProject(other)));
    const text = `this project shares ${noun} with ${(twin ?? others[0]!).name}. ${remedy}`;
    if (twin === undefined || !isNew) notes.push({ path: at, text });
    else if (secret !== undefined && changedSecrets?.has(secret) === true)
      errors.push({
        path: at,
        text: `this project would overwrite the secret ${secret}, which ${twin.name} uses with another value. ${remedy}`,
      });
    else if (volume !== undefined && isCopy(project, twin, foreign))
      errors.push({
        path: at,
        text: `this project would write to ${noun}, which has the data of ${twin.name}. ${remedy}, and mount it read-only or at another path`,
      });
    else warnings.push({ path: at, text });
  }
  if (errors.length > 0) throw badSpecError(composeLines(source, errors));
  return { warnings: composeLines(source, warnings), notes: composeLines(source, notes) };
}

/** Unrelated projects both have an `app` or a `web`, but a copy mounts a volume at the same or a nested path, and has the same image or services. */
function isCopy({ loaded }: ComposeSpecs, twin: Spec, foreign: readonly Spec[]): boolean {
  const repository = ({ image }: Spec): string | undefined => image?.replace(/(?::[^/@]*)?(?:@.*)?$/, '');
  const own = new Map(loaded.map(({ spec }) => [withoutProject(spec), spec]));
  const mine = own.get(withoutProject(twin))!;
  const mountsAlike = mine.mounts.some(
    ({ source, path }) =>
      volumeAt(mine, source) !== undefined &&
      twin.mounts.some(
        (one) => one.source === source && (isPathWithin(one.path, path) || isPathWithin(path, one.path)),
      ),
  );
  if (!mountsAlike) return false;
  const prefix = `${twin.name.split('/')[0]!}/`;
  return (
    repository(mine) === repository(twin) ||
    foreign.every(
      (one) => !one.name.startsWith(prefix) || kindOf(one) === 'volume' || own.has(withoutProject(one)),
    )
  );
}

function withoutProject({ name }: Spec): string {
  return name.replace(/^[^/]*(?=\/)/, '');
}

function sharables({ group, needs, loaded, source: { project } }: ComposeSpecs): Sharable[] {
  const isGlobal = (name: string): boolean => !name.startsWith(`${group}/`);
  const volumes = needs.volumes
    .filter(({ name, origin }) => isGlobal(name) && origin.kind === 'named' && !origin.isExternal)
    .map(({ name, at }): Sharable => ({
      at,
      noun: `the volume ${name}`,
      remedy: RENAME,
      isUsedBy: (spec) => spec.sharedVolumes.some(({ from, readOnly }) => from === name && !readOnly),
      volume: name,
    }));
  const secrets = needs.secrets
    .filter(({ name, value }) => isGlobal(name) && value !== null)
    .map(({ name, at }): Sharable => ({
      at,
      noun: `the secret ${name}, whose value it sets,`,
      remedy: RENAME,
      isUsedBy: (spec) => usesSecret(spec, name),
      secret: name,
    }));
  const networks = Object.entries(project.networks)
    .filter(([key, { name, external }]) => external !== true && name !== `${project.name}_${key}`)
    .map(([key, { name }]): Sharable => ({
      at: ['networks', key],
      noun: `the network ${name}`,
      remedy: RENAME,
      isUsedBy: (spec) => spec.kind === 'service' && spec.allowFrom?.networks?.includes(name) === true,
    }));
  const paths = [...new Set(loaded.flatMap(({ spec }) => writtenPaths(spec)))].map((path): Sharable => ({
    at: ['services'],
    noun: `the files in ${path}`,
    remedy: MOVE,
    isUsedBy: (spec) => writtenPaths(spec).includes(path),
  }));
  return [...volumes, ...secrets, ...networks, ...paths];
}

function writtenPaths(spec: Spec): string[] {
  const onHost = spec.mounts.flatMap(({ source, readOnly }) =>
    !readOnly && isHostDataPath(source) ? source : [],
  );
  return [...onHost, ...writtenShares(spec)];
}
