// The part of an apply that comes before planning: limits, the role check, and validation.
import { shareNameOf, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Caller } from '../../../protocol/net/index.js';
import { mapInSlices, parserThread } from '../../../base/offload/index.js';
import { parseSpecIdentity, type Spec } from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Desired } from '../engine/core.js';
import { ownerOf, type OwnerKind } from '../engine/records.js';
import type { OrchestratorView } from '../host/view.js';
import { FAULTS_SHOWN, checkApplyLimits } from './apply-limits.js';
import type { ApplyInput } from './apply.js';
import { DIGEST_SPEC, cacheDigest, jsonOf, withoutAutoReplacement, type DigestedSpec } from './digest.js';
import { prepareJobEffects } from './job-changes.js';
import { prepareReferences } from './references.js';
import { prepareLabels } from './service-ports.js';

/**
 * Validates an apply's request, and returns its parsed specs. Throws if it is too large,
 * names a role that the caller lacks, or has an invalid spec.
 */
export async function readApplication(
  view: OrchestratorView,
  { access, isGone }: Caller,
  request: api.ApplyRequest,
): Promise<ApplyInput> {
  const { remove, prune, manager } = request;
  if (prune && manager === '' && !request.dry_run && request.prune_without_manager !== true)
    throw new TepuiError(
      'INVALID_ARGUMENT',
      '`prune` needs `manager`, a name for this set of specs; set `prune_without_manager` to delete all that anybody has applied without one',
    );
  checkApplyLimits(request);
  const texts = request.specs.map(({ json }) => json);
  await mapInSlices(texts, (text) => checkRole(access, text));
  const sizeBytes = texts.reduce((sum, text) => sum + text.length, 0);
  const digests = await parserThread.map(
    { principal: shareNameOf(access), sizeBytes, isGone },
    DIGEST_SPEC,
    texts,
  );
  const specs = digests.map((digest, i) => ({
    spec: cacheDigest(digest),
    expectedVersion: request.specs[i]!.expected_version,
    expectedChangeId: request.specs[i]!.expected_change_id,
    keepManager: request.specs[i]!.keep_manager,
  }));
  const application = {
    specs,
    remove,
    prune,
    manager,
    abandonVolumes: request.abandon_volumes,
    restrictedLike: request.restricted_like,
  };
  await prepareStored(view, access, application);
  refuseUnlaunchable(view, digests);
  await prepareReferences(specs.map(({ spec }) => spec));
  await prepareLabels(
    view.world(),
    digests.flatMap(({ spec }) => [spec, withoutAutoReplacement(spec)]),
  );
  return application;
}

/** Throws if the caller may not write the spec in its role. This early check spares validating a spec that would be refused. */
function checkRole(access: Access, text: string): void {
  const identity = parseSpecIdentity(text);
  if (identity === null) return;
  const { kind, role, name } = identity;
  if (!access.allows(`${kind}.write`, { role, name }))
    access.check(`${kind}.write`, { role, name, requested: true });
}

/**
 * Refuses changed specs that cannot be launched. It runs before planning, which would be slow for a spec with very many secrets or
 * resources.
 */
function refuseUnlaunchable(view: OrchestratorView, digests: readonly DigestedSpec[]): void {
  const faults = digests.flatMap(({ spec, json, launchFaults }) => {
    const { kind, name } = spec;
    const stored = view.world().record<Desired<Spec>>(ownerOf(kind, name))?.value.spec;
    if (launchFaults.length === 0) return [];
    if (stored && [json, jsonOf(withoutAutoReplacement(spec))].includes(jsonOf(stored))) return [];
    return launchFaults.map((fault) => `${kind} ${name}: ${fault}`);
  });
  if (faults.length > 0) throw new TepuiError('INVALID_ARGUMENT', faults.slice(0, FAULTS_SHOWN).join('\n'));
}

/** Caches the JSON and hashes of the stored specs that the apply replaces or removes, without blocking the event loop. */
async function prepareStored(
  view: OrchestratorView,
  access: Access,
  { specs, remove, prune, manager }: ApplyInput,
): Promise<void> {
  const given = new Map(specs.map(({ spec }) => [ownerOf(spec.kind, spec.name), spec]));
  const named = new Set([
    ...given.keys(),
    ...remove.map(({ kind, name }) => ownerOf(kind as OwnerKind, name)),
  ]);
  await mapInSlices(prune ? view.world().owners() : named, (owner) => {
    const stored = owner.includes('#') ? undefined : view.world().record<Desired<Spec>>(owner)?.value;
    if (stored === undefined || (!named.has(owner) && stored.manager !== manager)) return;
    const { kind, role, name } = stored.spec;
    if (!access.allows(`${kind}.write`, { role, name })) return;
    const [json, spec] = [jsonOf(stored.spec), given.get(owner)];
    if (spec !== undefined && jsonOf(spec) !== json) prepareJobEffects(spec, stored);
  });
}
