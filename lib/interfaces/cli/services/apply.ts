import { TepuiError } from '../../../base/primitives/index.js';
import type { ApplyOptions, ApplyResult, Operator } from '../../../client/index.js';
import { isOneOff, kindOf, localUpload } from '../../../workloads/spec/index.js';
import {
  loadSpecFiles,
  withPlaces,
  type ComposeSpecs,
  type LoadedSpec,
  type SpecFiles,
} from '../../../workloads/spec-files/read/index.js';
import { withOperator } from '../commands/with-operator.js';
import { retryFailedJobs } from '../compose/failed-jobs.js';
import { clientAddressHints, newJobHints, pullHints, runOnceHints, upgradeHints } from '../compose/hints.js';
import { imageVolumeWarnings, mountChangeWarnings } from '../compose/mount-changes.js';
import { findOrphans } from '../compose/orphans.js';
import { perform, prepare, withBuiltVolumes, type Prepared } from '../compose/prepare.js';
import { describeEdit, describeImport, fillVolumes } from '../compose/volumes.js';
import { withDeliveredEdits } from '../volumes/local-edits.js';
import type { Context } from '../context.js';
import { DRY_RUN_LINE } from '../dry-run.js';
import { EXIT } from '../exit.js';
import { printable } from '../table.js';
import type { ApplyFlags } from './apply-flags.js';
import { showCertificates } from './certificates.js';
import { describeChanges, describeSteps, hiddenValuesHint, isDifference, scheduleLines } from './diff.js';
import { follow } from './follow.js';
import { checkInitSupport } from './init-support.js';
import { confirmPrune } from './prune.js';
import { routeHints } from './route-warnings.js';
import { describeSchedules, runningIntervals } from './schedules.js';
import { Warnings, warningLines, type Warning } from './warnings.js';
import { copyHints } from './copy-hints.js';

export async function apply(context: Context<ApplyFlags>): Promise<number> {
  const { validate, dryRun = false, detach } = context.flags;
  const { files, warnings } = load(context);
  const specs = files.loaded.map(({ spec }) => spec);
  if (validate === true) {
    await checkAsMasters(context, files);
    checkStrict(context, warnings.counted);
    const schedules = describeSchedules(specs, Date.now());
    sayHints(context, files.compose?.notes ?? []);
    const below = scheduleLines(schedules);
    print(
      context,
      { items: specs, schedules },
      warnings.all,
      () =>
        specs.flatMap((spec) => [`${kindOf(spec)} ${spec.name} is valid`, ...below(spec)]).join('\n') + '\n',
    );
    return EXIT.done;
  }
  return withOperator(context, async (operator) => {
    const {
      index,
      changes,
      steps,
      notes,
      imports = [],
      hintsAfterFailure = [],
    } = await submitFiles(context, operator, files, warnings, dryRun);
    const schedules = describeSchedules(
      specs,
      Date.now(),
      await runningIntervals(operator, changes),
      changes,
    );
    print(
      context,
      { index, dryRun, changes, schedules, ...(steps && { steps, notes }) },
      warnings.all,
      () =>
        describeSteps(dryRun ? steps : []) +
        (describeChanges(changes, schedules, context.flags.showValues) ||
          'There is nothing to apply or prune.\n') +
        (dryRun ? hiddenValuesHint(changes, context.flags.showValues) + DRY_RUN_LINE : ''),
    );
    if (files.compose !== undefined)
      sayHints(context, [...upgradeHints(changes), ...clientAddressHints(changes)]);
    sayHints(context, copyHints(changes));
    if (dryRun) return EXIT.done;
    // It loads the packages, which other files have no use for.
    const ports = files.compose && (await import('../compose/balancer.js'));
    const absence = (await ports?.provideBalancer(context, operator, specs, changes)) ?? null;
    await fillVolumes(context, operator, imports, (description) => showStep(context, description));
    const awaited = changes
      .filter(({ kind, name }) => kind === 'service' && !imports.some((one) => one.name === name))
      .map(({ name, action, version }) => ({ name, version: action === 'delete' ? null : version }));
    const jobs = changes.filter(({ after }) => after?.kind === 'job' && isOneOff(after));
    if (files.compose !== undefined) sayHints(context, newJobHints(changes));
    const code = detach === true ? EXIT.done : await follow(context, operator, awaited, jobs);
    if (code === EXIT.done) await ports?.showPorts(context, operator, specs, absence, detach !== true);
    if (code === EXIT.done) await showCertificates(context, operator, specs, detach !== true);
    const { compose } = files;
    if (!context.json) sayHints(context, await routeHints(operator, specs, compose === undefined));
    if (compose === undefined || context.json) return code;
    const hints = pullHints(changes);
    if (code === EXIT.endedBadly)
      hints.push(...(await runOnceHints(operator, compose)), ...hintsAfterFailure);
    sayHints(context, hints);
    return code;
  });
}

/** Resolves with 0 if an apply would change nothing, and otherwise with 1. */
export function diff(context: Context<ApplyFlags>): Promise<number> {
  const { files, warnings } = load(context);
  return withOperator(context, async (operator) => {
    const { index, changes: all, steps } = await submitFiles(context, operator, files, warnings, true);
    const changes = all.filter(isDifference);
    const differs = changes.length + (steps?.length ?? 0) > 0;
    print(
      context,
      { index, differs, changes, ...(steps && { steps }) },
      warnings.all,
      () =>
        describeSteps(steps) +
        describeChanges(changes, [], context.flags.showValues) +
        hiddenValuesHint(changes, context.flags.showValues),
    );
    if (files.compose !== undefined)
      sayHints(context, [...upgradeHints(changes), ...clientAddressHints(changes)]);
    sayHints(context, copyHints(changes));
    return differs ? EXIT.endedBadly : EXIT.done;
  });
}

async function checkAsMasters({ flags }: Context<ApplyFlags>, { loaded, compose }: SpecFiles): Promise<void> {
  const { validateApply } = await import('../../../platform/orchestrator/validate/index.js');
  const specs = loaded.map(({ spec }) => spec);
  try {
    validateApply(specs, flags.manager ?? compose?.manager ?? '');
    if (specs.some((spec) => localUpload(spec) !== undefined))
      (await import('../../../client/operator/uploads/index.js')).packUploads(specs, '.', flags.gitIgnored);
  } catch (error) {
    throw withPlaces(error, loaded);
  }
}

function sayHints(context: Context, hints: readonly string[]): void {
  if (!context.json) for (const hint of hints) context.io.err(`tepui: ${printable(hint)}\n`);
}

function load(context: Context<ApplyFlags>): { files: SpecFiles; warnings: Warnings } {
  const { flags } = context;
  const files = loadSpecFiles(flags.file ?? [], {
    ...flags,
    environment: context.io.env,
    allowEmpty: flags.prune === true,
  });
  if (flags.fromDocker === true && files.compose === undefined)
    throw new TepuiError(
      'USAGE',
      '--from-docker is for Compose files; fill other volumes with `tepui volumes import`',
    );
  const warnings = new Warnings(files.loaded, files.warnings);
  warn(context, warnings.all);
  return { files, warnings };
}

/** `steps` describes what a Compose project needs besides its specs. */
async function submitFiles(
  context: Context<ApplyFlags>,
  operator: Operator,
  { loaded, compose }: SpecFiles,
  warnings: Warnings,
  dryRun: boolean,
): Promise<
  ApplyResult &
    Partial<Pick<Prepared, 'notes' | 'imports'>> & {
      readonly steps?: readonly string[];
      readonly hintsAfterFailure?: readonly string[];
    }
> {
  if (compose === undefined)
    return submit(context, operator, loaded, warnings, dryRun, await uploadOptions(context, loaded));
  const prepared = await prepare({ context, operator, project: compose, performs: !dryRun });
  warn(context, warnings.addGeneral(prepared.warnings));
  const { notes, imports, edits } = prepared;
  sayHints(context, notes);
  const steps = [
    ...prepared.actions.map(({ description }) => description),
    ...edits.map(describeEdit),
    ...imports.map(describeImport),
  ];
  const { manager = compose.manager, prune = false, strict = false, abandonVolumes } = context.flags;
  const isOwn = manager === compose.manager;
  const { orphans, volumes } = isOwn
    ? await findOrphans(operator, prepared.project)
    : { orphans: [], volumes: [] };
  const unused = volumes.map(
    (name) =>
      `no active service of the files uses the volume ${name}. It keeps its data until \`tepui volumes remove ${name}\`. To go on using that data, mount a named volume that has \`x-tepui: {name: ${name}}\``,
  );
  warn(context, warnings.addGeneral(unused));
  const left = orphans.map(
    ({ kind, name }) => `the ${kind} ${name} is no longer in the project's files; --prune deletes it`,
  );
  if (!prune) warn(context, warnings.addGeneral(left));
  // Under a manager of the user's, a prune is as for any files.
  const send = (project: ComposeSpecs, isDry: boolean): Promise<ApplyResult> =>
    !isOwn && prune
      ? submit(context, operator, project.loaded, warnings, isDry)
      : sendSpecs(context, operator, project.loaded, warnings, {
          manager,
          abandonVolumes,
          dryRun: isDry,
          remove: prune ? orphans : [],
        });
  if (dryRun || strict || steps.length > 0) {
    const preview = await send(prepared.project, true);
    warn(context, warnings.addGeneral(mountChangeWarnings(preview.changes)));
    checkStrict(context, warnings.counted);
    if (dryRun) {
      warn(context, warnings.addGeneral(imageVolumeWarnings(preview.changes)));
      return {
        ...preview,
        steps,
        notes,
      };
    }
  }
  const performed = await perform(prepared, ({ description }) => showStep(context, description));
  const { project, notes: later } = await withBuiltVolumes({
    context,
    operator,
    project: performed,
    performs: true,
  });
  sayHints(
    context,
    later.filter((note) => !notes.includes(note)),
  );
  for (const edit of edits) showStep(context, describeEdit(edit));
  const result = await withDeliveredEdits(context, operator, edits, () => send(project, false));
  warn(context, warnings.addGeneral(mountChangeWarnings(result.changes)));
  warn(context, warnings.addGeneral(imageVolumeWarnings(result.changes)));
  await retryFailedJobs(operator, project.group, result.changes);
  const hintsAfterFailure = prepared.actions.flatMap(({ hintAfterFailure }) => hintAfterFailure ?? []);
  return {
    ...result,
    steps,
    notes,
    imports,
    hintsAfterFailure,
  };
}

async function uploadOptions(
  { io, json, flags }: Context<ApplyFlags>,
  loaded: readonly LoadedSpec[],
): Promise<ApplyOptions> {
  if (loaded.every(({ spec }) => localUpload(spec) === undefined)) return {};
  const { describeUpload } = await import('../upload/describe.js');
  return {
    uploadFrom: '.',
    gitIgnored: flags.gitIgnored,
    onUpload: json ? undefined : (upload) => io.err(describeUpload(upload)),
  };
}

async function sendSpecs(
  context: Context,
  operator: Operator,
  loaded: readonly LoadedSpec[],
  warnings: Warnings,
  options: ApplyOptions,
): Promise<ApplyResult> {
  const specs = loaded.map(({ spec }) => spec);
  await checkInitSupport(operator, specs);
  const result = await operator.services.apply(specs, options).catch((error: unknown) => {
    throw withPlaces(error, loaded);
  });
  warn(context, [...warnings.add(result.warnings), ...warnings.addAdvice(result.advice ?? [])]);
  return result;
}

/** Makes a dry run first if its answer decides whether to go on. */
async function submit(
  context: Context<ApplyFlags>,
  operator: Operator,
  loaded: readonly LoadedSpec[],
  warnings: Warnings,
  dryRun: boolean,
  uploads: ApplyOptions = {},
): Promise<ApplyResult> {
  const { strict = false, prune = false, yes = false, manager = '', abandonVolumes } = context.flags;
  const send = (options: ApplyOptions): Promise<ApplyResult> =>
    sendSpecs(context, operator, loaded, warnings, {
      prune,
      manager,
      abandonVolumes,
      ...uploads,
      ...options,
    });
  const needsConsent = prune && manager === '' && !yes;
  if (!dryRun && !strict && !needsConsent) return send({});
  const preview = await send({ dryRun: true });
  checkStrict(context, warnings.counted);
  if (dryRun) return preview;
  if (!needsConsent) return send({ strict });
  // By name, so that what was created since the question stays.
  return send({ strict, prune: false, remove: await confirmPrune(context, preview.changes) });
}

/** With --json they wait for the result, so that standard error has nothing but the error if there is one. */
function warn({ io, json }: Context, warnings: readonly Warning[]): void {
  if (!json) io.err(warningLines(warnings));
}

function showStep(context: Context, description: string): void {
  if (!context.json) context.print(null, () => describeSteps([description]));
}

function print(context: Context, json: object, warnings: readonly Warning[], text: () => string): void {
  if (context.json) context.io.err(warningLines(warnings));
  context.print({ ...json, warnings }, text);
}

function checkStrict({ flags, json }: Context<ApplyFlags>, warnings: readonly Warning[]): void {
  if (flags.strict !== true || warnings.length === 0) return;
  const verdict = warnings.length === 1 ? 'the warning an error' : `the ${warnings.length} warnings errors`;
  const lines = json ? warnings.map(({ message }) => printable(message)) : [];
  throw new TepuiError('BAD_SPEC', [...lines, `--strict makes ${verdict}`].join('\n'));
}
