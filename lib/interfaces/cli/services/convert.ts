/** `tepui convert`: any file that `apply` takes, as Tepui's own specs. */
import path from 'node:path';
import { TepuiError, namesRegistry, shellLine } from '../../../base/primitives/index.js';
import { MAX_FILE_BYTES } from '../../../base/documents/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import {
  composeSpecs,
  loadSpecFiles,
  refuseUploads,
  type ComposeSpecs,
  type VolumeNeed,
} from '../../../workloads/spec-files/read/index.js';
import { formatSpec } from '../../../workloads/spec-files/text/index.js';
import { withOperator } from '../commands/with-operator.js';
import { deployedStep } from '../compose/deployed.js';
import { findImageVolumes } from '../compose/image-volumes.js';
import { answered } from '../compose/prepare.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { printable } from '../table.js';
import type { ApplyFlags } from './apply-flags.js';
import { Warnings, warningLines } from './warnings.js';

export type ConvertFlags = ApplyFlags & { readonly imageVolumes?: boolean };

/** Stands for a built image, until a variable takes its place in the text. */
const STAND_IN = /^image: "?built\.invalid\/(\d+)"?$/m;

export async function convert(context: Context<ConvertFlags>): Promise<number> {
  const { io, flags } = context;
  const files = loadSpecFiles(flags.file ?? [], { ...flags, environment: io.env });
  const text =
    files.compose === undefined
      ? files.loaded.map(({ spec }) => formatSpec(spec)).join('---\n')
      : formatProject(await withImageVolumes(context, files.compose));
  const warnings = new Warnings(files.loaded, files.warnings);
  if (Buffer.byteLength(text) > MAX_FILE_BYTES)
    warnings.addGeneral([
      'the specs have more than 1 MiB, the limit for one file: split them at the lines with ---',
    ]);
  io.err(warningLines(warnings.all));
  io.out(text);
  return EXIT.done;
}

/** Only the cluster's agents can read an image. Of a built image, only a deployed service tells the volumes. */
async function withImageVolumes(context: Context<ConvertFlags>, given: ComposeSpecs): Promise<ComposeSpecs> {
  refuseUploads(given);
  if (given.needs.imageVolumes.length === 0 || context.flags.imageVolumes === false) return given;
  try {
    return await withOperator(context, async (operator) => {
      const run = { context, operator, project: given, performs: true };
      const project = answered(given, (await deployedStep(run)).answers);
      const built = project.needs.builds.flatMap(({ name, borrowers }) => [
        name,
        ...borrowers.map((one) => one.name),
      ]);
      const unknown = built.find(
        (name) => project.needs.imageVolumes.includes(name) && project.answers.deployed?.has(name) !== true,
      );
      if (unknown !== undefined)
        throw new TepuiError(
          'USAGE',
          `${unknown} has a built image, so deploy it with \`tepui apply --build\` first`,
        );
      return answered(project, (await findImageVolumes({ ...run, project }, built)).answers);
    });
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    throw new TepuiError(
      error.code,
      `${error.message}\nThe cluster must say which volumes the images declare. To convert without those, and lose their data at each update, pass --no-image-volumes`,
    );
  }
}

/** Comments say what `apply` does for a Compose file besides sending its specs. */
function formatProject(project: ComposeSpecs): string {
  const { source, answers, needs, manager } = project;
  const builds = needs.builds.map(({ key, build, image = '' }) => ({
    variable: `image_${key.replaceAll('.', '-')}`,
    context: path.isAbsolute(build.context) ? path.relative('.', build.context) || '.' : build.context,
    // Without a build, Compose pulls it.
    fallback: image.includes('/') && namesRegistry(image.split('/')[0]!) ? `:-${image}` : '',
  }));
  const images = Object.fromEntries(needs.builds.map(({ key }, i) => [key, `built.invalid/${i}`]));
  const { loaded } = builds.length === 0 ? project : composeSpecs(source, { ...answers, images });
  const format = (spec: Spec): string =>
    formatSpec(spec).replace(STAND_IN, (_, index: string) => {
      const { variable, fallback } = builds[Number(index)]!;
      return `image: $(var.${variable}${fallback})`;
    });
  const variables = builds.flatMap(({ variable }) => ['--var', `${variable}=IMAGE`]);
  const imports = needs.volumes.flatMap(importCommands);
  const comments = [
    `The Compose project ${source.project.name}. To run it:`,
    ...builds.map(({ variable, context }) => `  build ${context} and push the image, for ${variable}`),
    ...needs.secrets.flatMap((need) => (need.value === null ? [] : `  ${secretCommand(project, need)}`)),
    `  ${shellLine(['tepui', 'apply', '-f', 'FILE', '--manager', manager, ...variables, ...(imports.length > 0 ? ['--detach'] : [])])}`,
    ...imports.map((line) => `  ${line}`),
  ];
  return (
    comments.map((line) => `# ${printable(line)}\n`).join('') +
    loaded.map(({ spec }) => format(spec)).join('---\n')
  );
}

function secretCommand(
  { source }: ComposeSpecs,
  { name, at }: ComposeSpecs['needs']['secrets'][number],
): string {
  if (at[0] === 'volumes')
    return `${shellLine(['tepui', 'secrets', 'set', name, '--file', 'FILE'])}, with the password from ${at.join('.')}`;
  const { file, environment } = source.project.secrets[String(at.at(-1))]!;
  const set = ['tepui', 'secrets', 'set', name, '--file'];
  return file === undefined
    ? `printf %s "$${environment}" | ${shellLine([...set, '-'])}`
    : shellLine([...set, path.relative('.', file)]);
}

function importCommands({ name, origin }: VolumeNeed): string[] {
  if (origin.kind !== 'bind' || !origin.hasFiles) return [];
  const source = path.relative('.', origin.source) || '.';
  const command = ['tepui', 'volumes', 'import', name];
  if (!origin.isFile) return [shellLine([...command, '-f', source])];
  const pack = ['tar', '-chf', '-', '-C', path.dirname(source), path.basename(source)];
  return [`${shellLine(pack)} | ${shellLine(command)}`];
}
