import { checkIfVisible } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { askSilentAgents } from '../../../cluster/master/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import type { Caller, Handlers } from '../../../protocol/net/index.js';
import { mapInSlices } from '../../../base/offload/index.js';
import type { OrchestratorMethods, api } from '../../../protocol/wire/index.js';
import { storedConflicts } from '../claims/conflicts.js';
import type { Desired, Write } from '../engine/core.js';
import { ownerOf } from '../engine/records.js';
import { grantWarning } from '../rights/grants.js';
import { checkContent } from '../rights/content.js';
import { ServiceRecords } from '../services/records.js';
import { refusalsOf, serviceView, versionVerdicts, waitingOf } from '../services/view.js';
import type { Spec } from '../../../workloads/spec/index.js';
import { FAULTS_SHOWN } from './apply-limits.js';
import { planApply, type PlannedChange, type ApplyContext } from './apply.js';
import {
  cancelWrites,
  deleteWrites,
  killWrites,
  promoteWrites,
  rebalanceWrites,
  restartWrites,
  scaleWrites,
  undoTarget,
  undoWrites,
} from './changes.js';
import { commitWrites } from './commit.js';
import type { ApiParts } from './parts.js';
import { jsonOf } from './digest.js';
import { readApplication } from './intake.js';
import { awaitChange, listServices } from './listing.js';
import { keptFor, keptNotes } from './queue.js';
import { RecentApplies, withEarlierAttempt, repeatableId } from './repeats.js';
import { findService } from './rights.js';
import { shownSpec } from './shown-spec.js';
import { planStart, planStop, type Switched } from './stop-start.js';
import { unkeptVolumeFaults } from './unkept-volumes.js';
import { serviceNetwork } from './virtual-numbers.js';
import { adviceFinder, refuseWarnings, toWarning, warningFinder } from './warnings.js';

export function orchestratorHandlers(parts: ApiParts): Handlers<OrchestratorMethods> {
  const { replica, view } = parts;
  const change =
    <Request extends api.ServiceName>(
      writesOf: (situation: ApplyContext, request: Request) => readonly Write[],
    ) =>
    async (request: Request, caller: Caller): Promise<api.ServiceChange> => {
      let version = 0;
      let warning: Pick<api.ServiceChange, 'grant_warning'> = {};
      const index = await commitWrites(parts, caller, (situation) => {
        const writes = writesOf(situation, request);
        const records = new ServiceRecords(situation.world, request.name.replace(/^\//, ''));
        const written = writes.find(({ key }) => key === records.key)?.value as Desired<Spec> | undefined;
        version = (written ?? records.desired())?.version ?? 0;
        warning = grantWarning(records.desired(), written);
        return writes;
      });
      return { version, index, ...warning };
    };
  const switching =
    (plan: typeof planStop) =>
    async (request: api.ServiceNames, caller: Caller): Promise<api.SwitchServicesReply> => {
      let planned!: Switched;
      const index = await commitWrites(
        parts,
        caller,
        (situation) => (planned = plan(situation, request)).writes,
      );
      return { services: planned.services, warnings: planned.warnings, index };
    };
  const recent = new RecentApplies();
  return {
    apply: (request, caller) => apply(parts, recent, caller, request),
    deleteService: change(deleteWrites),
    scaleService: change(scaleWrites),
    stopServices: switching(planStop),
    startServices: switching(planStart),
    restartService: change(restartWrites),
    rebalanceService: change(rebalanceWrites),
    undoService: change(undoWrites),
    previewUndo: (request, caller) => previewUndo(parts, caller, request),
    promoteService: change(promoteWrites),
    cancelDeployment: async (request, caller) => ({
      index: await commitWrites(parts, caller, (situation) => cancelWrites(situation, request)),
    }),
    killInstance: change(killWrites),

    listServices: (request, { access }) => listServices(parts, access, request),

    async getService(request, { access }) {
      await awaitChange(parts, request, [ownerOf('service', request.name.replace(/^\//, ''))]);
      const silent = await askSilentAgents(replica);
      const world = view.world();
      const { records } = findService(world, access, 'service.read', request.name);
      const { spec, status } = serviceView(world, records.name, silent)!;
      const network = serviceNetwork(replica.stateMachine, records.desired()!);
      const notes = keptNotes(world, access, records.key).map((reason) => ({
        count: 1,
        reason,
        since_ms: 0,
      }));
      return {
        service: {
          ...status,
          waiting: [...status.waiting, ...notes],
          spec_json: jsonOf(shownSpec(access, spec)),
          ...(network && { network }),
        },
        index: replica.stateMachine.revision,
      };
    },

    async listVersions({ name }, { access }) {
      await currentState(replica);
      const { records } = findService(view.world(), access, 'service.read', name);
      const stable = records.status()?.stable?.version;
      const verdictOf = versionVerdicts(records);
      const readable = records
        .versions()
        .filter(({ spec }) => access.allows('service.read', { role: spec.role, name: spec.name }));
      const versions = await mapInSlices(readable, (one) => ({
        version: one.version,
        spec_json: jsonOf(shownSpec(access, one.spec)),
        created_ms: one.versionMs,
        ...(typeof one.firstInstances === 'number' && { first_instances: one.firstInstances }),
        cause: one.cause,
        stable: stable === one.version,
        verdict: verdictOf(one),
      }));
      return { versions };
    },

    async explainWaiting(request, { access }) {
      await currentState(replica);
      const world = view.world();
      const name = request.name.replace(/^\//, '');
      for (const kind of ['service', 'job'] as const) {
        const owner = ownerOf(kind, name);
        const desired = name.includes('#') ? null : world.record<Desired<Spec>>(owner);
        if (desired === null || ![kind, ''].includes(request.kind)) continue;
        if (!checkIfVisible(access, `${kind}.read`, { role: desired.value.spec.role, name })) continue;
        return {
          kind,
          waiting: waitingOf(world, owner),
          ...refusalsOf(world, owner),
          kept_for: keptFor(world, access, owner),
          conflicts: request.with_conflicts ? await storedConflicts(replica, view.claims, access, owner) : [],
        };
      }
      throw new TepuiError(
        'UNKNOWN_SERVICE',
        `there is no ${request.kind || 'service or job'} ${JSON.stringify(name.slice(0, 200))}`,
      );
    },
  };
}

async function previewUndo(
  parts: ApiParts,
  caller: Caller,
  request: api.UndoServiceRequest,
): Promise<api.UndoPreview> {
  let preview!: api.UndoPreview;
  const plan = (situation: ApplyContext): Write[] => {
    const { world, access } = situation;
    const writes = undoWrites(situation, request);
    const { records, desired } = findService(world, access, 'service.write', request.name);
    const written = writes.find(({ key }) => key === records.key)!.value as Desired<Spec>;
    preview = {
      version: undoTarget(records, desired, request.version).version,
      before_json: jsonOf(shownSpec(access, desired.spec)),
      after_json: jsonOf(shownSpec(access, written.spec)),
      ...grantWarning(desired, written),
    };
    return writes;
  };
  await commitWrites(parts, caller, plan, { dryRun: true });
  return preview;
}

async function apply(
  parts: ApiParts,
  recent: RecentApplies,
  caller: Caller,
  request: api.ApplyRequest,
): Promise<api.ApplyReply> {
  const application = await readApplication(parts.view, caller, request);
  const { relay } = parts;
  const unkept = relay ? await unkeptVolumeFaults({ ...parts, relay }, caller.access, application) : [];
  const requestId = repeatableId(request);
  let planned: PlannedChange[] = [];
  let warnings: api.SpecWarning[] = [];
  let advice: api.SpecWarning[] = [];
  const plan = (situation: ApplyContext): Write[] => {
    planned = planApply(situation, { ...application, requestId });
    const context = { ...situation, stateMachine: parts.replica.stateMachine };
    for (const { spec } of application.specs) checkContent(context, spec, request.dry_run);
    if (unkept.length > 0) throw new TepuiError('INVALID_ARGUMENT', unkept.slice(0, FAULTS_SHOWN).join('\n'));
    const find = warningFinder(situation);
    warnings = [
      ...planned.flatMap((one) => one.warnings.map((problem) => toWarning(one.change, problem))),
      ...application.specs.flatMap(({ spec }) =>
        find(
          spec,
          situation.access.allows('task.launch', { role: spec.role, user: 'root', privileged: true }),
        ),
      ),
    ];
    const findAdvice = adviceFinder(situation);
    advice = [
      ...planned.flatMap((one) => one.advice?.map((problem) => toWarning(one.change, problem)) ?? []),
      ...application.specs.flatMap(({ spec }) => findAdvice(spec)),
    ];
    return planned.flatMap(({ writes }) => writes);
  };
  const index = await commitWrites(parts, caller, plan, {
    dryRun: request.dry_run,
    requestId,
    review(ofClaims) {
      warnings = [...warnings, ...ofClaims];
      if (request.strict) refuseWarnings(warnings);
    },
  });
  const changes = recent
    .report(
      requestId,
      planned.map(({ change }) => change),
    )
    .map((change) => withEarlierAttempt(parts.view, requestId, change));
  return { changes, index, warnings, advice, checked_warnings: true };
}
