// Decides whether the stored result of a task still holds when a program submits the task again.
import { TepuiError } from '../../../base/primitives/index.js';
import { valueChangedMs } from '../../../cluster/master/secrets/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { hexDigest, type StoredTask, type TaskRecord } from '../records.js';
import { isInRun, runNumber } from '../runs.js';
import { hasTag } from './image-tags.js';
import type { PlanningContext } from './planning.js';

const UNCHECKED =
  'release 0.6.0 did not record the images, secrets and libraries of its results, so those results count as current; later changes will run their tasks again';

const OWN_IDS =
  "results under the program's own ids are reused even if their image or secret has changed; to run such a task again, forget it or leave out its id";

/** A result that holds may have a new `record`, which says that this run has checked it. */
export type ReuseVerdict =
  { readonly kind: 'holds'; readonly record: TaskRecord } | { readonly kind: 'outdated' | 'awaits-registry' };

/** Returns a digest of the present values of a task's secrets. It is made from times, and so reveals no value. */
export function secretsUsed(state: StateMachine, { secrets }: api.ScheduledTask): api.QueuedTaskUsed {
  const names = Object.values(secrets).sort();
  const times = names.map((name) => valueChangedMs(state, name));
  return names.length === 0 ? {} : { secrets: hexDigest(times.join(), 16) };
}

/** Throws if the registry refuses to say whether the task's image has changed. */
export function checkReuse(
  { draft, call, images, remarks }: PlanningContext,
  { phase, record, version }: StoredTask,
  { derived, versions, reuse }: api.SchedulerCallStep,
): ReuseVerdict {
  const { state, head } = draft;
  const isReplica = call.replica_id !== '';
  const holds = { kind: 'holds', record } as const;
  const isEarlier = isReplica || isInRun(head) ? record.run !== runNumber(head) : version <= call.since_index;
  if (!isEarlier) return holds;
  const wasChecked = record.checked_in === runNumber(head);
  if (reuse === false && !wasChecked) return { kind: 'outdated' };
  remarks.isEarlierResult = isReplica && phase !== 'EXPIRED';
  if (!remarks.isEarlierResult || wasChecked) return holds;

  const { spec, used = {} } = record;
  let present = { ...secretsUsed(state, spec), ...(versions !== undefined && { versions }) };
  const differs = (key: keyof api.QueuedTaskUsed): boolean =>
    used[key] !== undefined && present[key] !== undefined && used[key] !== present[key];
  if (!(derived && record.derived) && versions === undefined) {
    if (differs('secrets') || hasTag(spec)) remarks.notify('reuse', OWN_IDS);
    return holds;
  }
  const outdated = (cause: string): ReuseVerdict => {
    remarks.notify('reuse', `${cause} has changed since an earlier run, so its tasks run again`);
    return { kind: 'outdated' };
  };
  if (differs('secrets'))
    return outdated(`the secret ${[...new Set(Object.values(spec.secrets))].join(' or ')}`);
  if (differs('versions')) return outdated('the version of a library');
  if (hasTag(spec)) {
    const answer = images.resolve(draft, record);
    if (answer === null) {
      const trouble = images.troubleOf(draft, record);
      if (trouble !== null)
        remarks.notify('waiting', `a stored result cannot be checked yet, because ${trouble}`);
      return { kind: 'awaits-registry' };
    }
    if (answer.kind === 'refused') {
      const message = `its stored result cannot be checked, because ${spec.image} cannot be read: ${answer.why}. Push the image again, or renew the login`;
      throw new TepuiError('INVALID_ARGUMENT', message);
    }
    if (answer.kind === 'digest') present = { ...present, image_digest: answer.digest };
    if (differs('image_digest')) return outdated(`the image ${spec.image}`);
  }

  const keys = Object.keys(present) as (keyof api.QueuedTaskUsed)[];
  if (keys.length === 0) return holds;
  if (keys.some((key) => used[key] === undefined)) remarks.notify('reuse', UNCHECKED);
  // Store the verdict, so that a restart of this run gets the same result, whatever has changed by then.
  return { kind: 'holds', record: { ...record, used: { ...used, ...present }, checked_in: runNumber(head) } };
}
