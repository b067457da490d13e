// Lists services, and implements the long poll that waits for one to change.
import { createHash } from 'node:crypto';
import type { Access } from '../../../protocol/auth/index.js';
import { NAMES_PER_LIST, TepuiError } from '../../../base/primitives/index.js';
import { askSilentAgents } from '../../../cluster/master/index.js';
import { eachInSlices, inSlice, mapInSlices } from '../../../base/offload/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import { kindOf, type Spec } from '../../../workloads/spec/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { Desired } from '../engine/core.js';
import { ownerOf, type Owner } from '../engine/records.js';
import { serviceNames } from '../services/view.js';
import type { ApiParts } from './parts.js';
import { jsonOf } from './digest.js';
import { readServices } from './service-views.js';
import { shownSpec } from './shown-spec.js';

const DEFAULT_WAIT_MS = 5_000;
const LONGEST_WAIT_MS = 60_000;

export async function listServices(
  parts: ApiParts,
  access: Access,
  request: api.ListServicesRequest,
): Promise<api.ListServicesReply> {
  const { replica, view } = parts;
  if (request.names.length > NAMES_PER_LIST)
    throw new TepuiError(
      'TOO_LARGE',
      `one list takes ${NAMES_PER_LIST} names; give none to list all services`,
    );
  const named = request.names.length === 0 ? undefined : [...new Set(request.names)].sort();
  await awaitChange(
    parts,
    request,
    named?.map((name) => ownerOf('service', name)),
  );
  const silent = await askSilentAgents(replica);
  // Read the revision before the services, so that the client's next call cannot miss a change made during this listing.
  const index = replica.stateMachine.revision;
  const readsAll = access.allowsAll('service.read');
  const visible: { readonly name: string; readonly hasChanged: boolean }[] = [];
  await eachInSlices(named ?? (await inSlice(() => serviceNames(view.world()))), (name) => {
    if (!name.startsWith(request.prefix) || name.includes('#')) return;
    const owner = ownerOf('service', name);
    const spec = view.world().record<Desired<Spec>>(owner)?.value.spec;
    if (spec === undefined || (request.without_volumes === true && kindOf(spec) !== 'service')) return;
    if (access.allows('service.read', { role: spec.role, name }))
      visible.push({ name, hasChanged: view.changedAt(owner) > request.after_index });
  });
  const token = changeToken(request, silent, readsAll ? named : visible.map(({ name }) => name));
  const resumes = request.change_token === token && request.after_index > 0 && request.after_index <= index;
  const changed: string[] = [];
  const unchanged: string[] = [];
  for (const { name, hasChanged } of visible) (resumes && !hasChanged ? unchanged : changed).push(name);
  const services = await mapInSlices(await readServices(view, access, silent, changed), ({ spec, status }) =>
    request.details
      ? { ...status, spec_json: jsonOf(shownSpec(access, spec)) }
      : { ...status, spec_json: '', instances: [] },
  );
  return { services, index, unchanged, change_token: token };
}

/** Returns a hash of what can change a listing without a new revision: the request, the unresponsive agents, and the names. */
function changeToken(
  { prefix, details, without_volumes: withoutVolumes = false }: api.ListServicesRequest,
  silent: ReadonlySet<string>,
  names: readonly string[] | undefined,
): string {
  return createHash('sha256')
    .update(JSON.stringify([prefix, details, withoutVolumes, [...silent].sort(), names]))
    .digest('base64url');
}

/** Resolves once one of these services or jobs (by default, any) has changed after `after_index`, or the wait is over. */
export async function awaitChange(
  { replica, view, timers }: ApiParts,
  { after_index: afterIndex, wait_ms: waitMs }: Pick<api.GetServiceRequest, 'after_index' | 'wait_ms'>,
  owners?: readonly Owner[],
): Promise<void> {
  await currentState(replica);
  const hasChanged = (owner?: Owner): boolean => view.changedAt(owner) > afterIndex;
  if (afterIndex === 0 || (owners?.some(hasChanged) ?? hasChanged())) return;
  const awaited = owners && new Set(owners);
  await new Promise<void>((resolve) => {
    const end = (): void => {
      forget();
      timer.cancel();
      resolve();
    };
    const forget = view.listen((changed) => {
      if (awaited === undefined || [...changed].some((owner) => awaited.has(owner))) end();
    });
    const timer = timers.after(Math.min(waitMs || DEFAULT_WAIT_MS, LONGEST_WAIT_MS), end);
  });
}
