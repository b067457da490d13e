/** Decides which of the project's volumes get their first content from this host, and fills them. */
import { readdir } from 'node:fs/promises';
import { TepuiError, shellLine } from '../../../base/primitives/index.js';
import type { NamedVolume, Operator } from '../../../client/index.js';
import {
  composeLines,
  badSpecError,
  type ComposeAnswers,
  type VolumeNeed,
} from '../../../workloads/spec-files/read/index.js';
import type { Context } from '../context.js';
import { importFirstContent, type FirstImport } from '../volumes/first-import.js';
import { findVolumeChanges, type LocalEdit } from '../volumes/local-edits.js';
import { summarizeTree } from '../volumes/local-tree.js';
import { checkReachable } from '../volumes/named.js';
import { findDockerVolumes } from './docker-volumes.js';
import type { ComposeStep, StepRun } from './steps.js';

type Source = Pick<FirstImport, 'source' | 'label'>;

/** Null if the caller may not list them. */
async function tryListVolumes(operator: Operator): Promise<Map<string, NamedVolume> | null> {
  const all = await operator.namedVolumes.list().catch((error: unknown) => {
    if (error instanceof TepuiError && error.code === 'PERMISSION_DENIED') return null;
    throw error;
  });
  return all && new Map(all.map((one) => [one.name, one]));
}

export async function listVolumes(operator: Operator): Promise<Map<string, NamedVolume>> {
  return (await tryListVolumes(operator)) ?? new Map();
}

export const existingVolumeStep: ComposeStep = async ({ operator }) => ({
  answers: { existingVolumes: new Set((await listVolumes(operator)).keys()) },
});

export const importStep: ComposeStep = async (run) => {
  const { context, operator, project } = run;
  const docker = context.flags.fromDocker === true ? await findDockerVolumes(context.io, project) : undefined;
  const volumes = await tryListVolumes(operator);
  const importKeys: Record<string, NonNullable<ComposeAnswers['importKeys']>[string]> = {};
  const imports: FirstImport[] = [];
  const edits: LocalEdit[] = [];
  const bindDigests: Record<string, string> = {};
  const notes: string[] = [];
  for (const need of project.needs.volumes) {
    const { name, origin } = need;
    const volume = volumes?.get(name);
    const from =
      origin.kind === 'bind' && origin.hasFiles
        ? { source: origin.source, label: origin.written }
        : await unlessEmpty(docker?.sources.get(name));
    const followsEdits = origin.kind === 'bind' && origin.followsEdits;
    if (from !== undefined && (await isUnfilled(operator, volume))) {
      const digest = await readDigest(run, need, from, followsEdits);
      if (followsEdits) bindDigests[name] = digest;
      importKeys[name] = { awaitImport: true };
      imports.push({ name, ...from, isRetry: volume?.awaitsImport === true, followsEdits });
      continue;
    }
    if (volume?.awaitsImport === true)
      refuseVolume(
        run,
        need,
        `the volume ${name} still waits for its files. Apply again ${origin.kind === 'bind' ? `where ${origin.written} has them` : 'with --from-docker'}, or run \`tepui volumes import ${name} -f DIRECTORY\`; the directory may be empty`,
      );
    importKeys[name] = volume?.importDigest ? { importDigest: volume.importDigest } : {};
    if (from !== undefined && followsEdits && volume!.importDigest !== '') {
      const edit = { name, ...from, digest: await readDigest(run, need, from, true) };
      if (await needsDelivery(run, need, volume!, edit)) edits.push(edit);
      importKeys[name] = { importDigest: edit.digest };
      bindDigests[name] = edit.digest;
    } else if (from !== undefined) notes.push(...(await compareWithSource(run, need, volume!, from)));
    else if (
      volumes?.has(name) === false &&
      docker === undefined &&
      origin.kind === 'named' &&
      !origin.isExternal
    )
      notes.push(
        `the volume ${name} is new. Docker's volume ${origin.dockerName} is not taken over without --from-docker`,
      );
  }
  return { answers: { importKeys, bindDigests }, imports, edits, notes, warnings: docker?.warnings ?? [] };
};

function refuseVolume({ project }: StepRun, { at }: VolumeNeed, text: string): never {
  throw badSpecError(composeLines(project.source, [{ path: at, text }]));
}

/** An empty volume of Docker's is left for the image to fill. */
async function unlessEmpty(from: Source | undefined): Promise<Source | undefined> {
  const names = from && (await readdir(from.source).catch(() => undefined));
  return names?.length === 0 ? undefined : from;
}

/** A volume that a task has used is never filled, even if it is empty now. */
async function isUnfilled(operator: Operator, volume: NamedVolume | undefined): Promise<boolean> {
  if (volume === undefined || volume.awaitsImport || volume.state === 'unplaced') return true;
  if (volume.wasUsed || volume.state === 'in-use') return false;
  checkReachable(volume);
  const copies = await operator.volumeData.list({ agentId: volume.agentId, id: volume.id, inspect: true });
  return copies.some(({ empty }) => empty);
}

async function readDigest(
  run: StepRun,
  need: VolumeNeed,
  { source, label }: Source,
  byContent: boolean,
): Promise<string> {
  const { digest } = await summarizeTree(source, { byContent }).catch((error: Error) =>
    refuseVolume(
      run,
      need,
      `cannot read ${label}: ${error.message}. Run the first apply as root, while nothing writes there`,
    ),
  );
  return digest;
}

/** Whether the volume lacks a local edit. Refuses an edit that would overwrite what a container has written. */
async function needsDelivery(
  run: StepRun,
  need: VolumeNeed,
  volume: NamedVolume,
  edit: LocalEdit,
): Promise<boolean> {
  if (edit.digest === volume.importDigest) return false;
  checkReachable(volume);
  const { name, label } = edit;
  const choices = `To keep the volume's files, give the bind \`x-tepui: {kind: data}\`. To deploy yours, add \`:ro\` or \`x-tepui: {kind: config}\` to it, and apply with --abandon-volumes`;
  const changes = await findVolumeChanges(run.operator, volume, edit).catch((error: unknown) => {
    if (!(error instanceof TepuiError) || error.code !== 'PERMISSION_DENIED') throw error;
    return refuseVolume(
      run,
      need,
      `${label} has changed, but you may not update the volume ${name}: ${error.message}. ${choices}`,
    );
  });
  if (changes === 'conflict')
    refuseVolume(
      run,
      need,
      `${label} has changed both here and in the volume ${name}. ${choices}. To merge them, use \`tepui volumes export\` and \`import\``,
    );
  return changes !== 'equal';
}

export function describeEdit({ name, label }: LocalEdit): string {
  return `volume ${name}: update from ${label}, while its services are stopped`;
}

/** For a volume that keeps its data. Returns notes. */
async function compareWithSource(
  run: StepRun,
  need: VolumeNeed,
  { name, importDigest }: NamedVolume,
  { source, label }: Source,
): Promise<string[]> {
  const tree = importDigest === '' ? undefined : await summarizeTree(source).catch(() => undefined);
  if (tree?.digest === importDigest) return [];
  const fact = tree === undefined ? `${label} is not copied` : `${label} has changed since it was copied`;
  const isFile = need.origin.kind === 'bind' && need.origin.isFile;
  const command = shellLine(['tepui', 'volumes', 'import', name, '-f', isFile ? 'DIRECTORY' : source]);
  const text = `${fact}, and the volume ${name} keeps its own data. To replace that data, stop the volume's services and run \`${command}\``;
  if (need.origin.kind !== 'bind')
    refuseVolume(run, need, `${text}. To keep it, apply without --from-docker`);
  return [
    `${text}. If the files should follow your edits, give their binds \`x-tepui: {kind: config}\`, and apply with --abandon-volumes`,
  ];
}

export function describeImport({ name, label }: FirstImport): string {
  return `volume ${name}: fill from ${label}`;
}

/** Runs after the specs are stored, so that each volume is placed on an agent that suits its users. */
export async function fillVolumes(
  context: Context,
  operator: Operator,
  imports: readonly FirstImport[],
  announce: (description: string) => void,
): Promise<void> {
  for (const one of imports) {
    announce(describeImport(one));
    await importFirstContent(context, operator, one).catch((cause: unknown) => {
      if (!(cause instanceof TepuiError)) throw cause;
      const when = cause.code === 'VOLUME_IN_USE' ? ' in a minute' : '';
      const advice = `Services wait until their volumes are filled. Run the same command again${when}`;
      throw new TepuiError(cause.code, `cannot fill ${one.name}: ${cause.message}\n       ${advice}`, {
        cause,
      });
    });
  }
}
