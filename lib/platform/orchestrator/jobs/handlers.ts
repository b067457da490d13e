// The gRPC service Jobs.
import { UNRESTRICTED, checkIfVisible, type Access } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import type { Caller, Handlers } from '../../../protocol/net/index.js';
import { inSlice, mapInSlices } from '../../../base/offload/index.js';
import type { JobsMethods } from '../../../protocol/wire/index.js';
import { commitWrites } from '../api/commit.js';
import type { ApiParts } from '../api/parts.js';
import { keptNotes, listQueue } from '../api/queue.js';
import { checkRun } from '../api/rights.js';
import { shownSpec } from '../api/shown-spec.js';
import type { Desired } from '../engine/core.js';
import { ownerOf, splitOwner } from '../engine/records.js';
import type { World } from '../engine/world.js';
import { checkApiRights } from '../rights/api-access.js';
import type { JobSpec } from '../../../workloads/spec/index.js';
import { markSucceeded, setPaused, startRun, stopRuns } from './commands.js';
import { JobDraft } from './draft.js';
import { desiredOf } from './records.js';
import { JobView, wasAdmitted } from './views.js';

const LONGEST_ARGUMENTS = 4_096;

export function jobsHandlers(parts: ApiParts): Handlers<JobsMethods> {
  const { replica, view } = parts;
  const read = async (access: Access, name: string): Promise<JobView> => {
    await currentState(replica);
    return new JobView(view.world(), findJob(view.world(), access, 'job.read', name));
  };
  const change = async <T>(caller: Caller, name: string, command: (draft: JobDraft) => T): Promise<T> => {
    let result!: T;
    await commitWrites(parts, caller, ({ world, access, nowMs }) => {
      const draft = new JobDraft(world, findJob(world, access, 'job.write', name), nowMs);
      result = command(draft);
      return draft.writes();
    });
    return result;
  };
  return {
    async listJobs({ prefix, details }, { access }) {
      const { revision: index } = await currentState(replica);
      const owners = await inSlice(() => view.world().owners().sort().map(splitOwner));
      const wanted = owners.filter(({ kind, name }) => kind === 'job' && name.startsWith(prefix));
      const jobs = await mapInSlices(wanted, ({ name }) => {
        const desired = desiredOf(view.world(), name);
        if (desired === null || !access.allows('job.read', { role: desired.spec.role, name })) return [];
        return new JobView(view.world(), desired).status(details && shownSpec(access, desired.spec));
      });
      return { jobs: jobs.flat(), index };
    },

    async getJob({ name }, { access }) {
      const job = await read(access, name);
      const status = job.status(shownSpec(access, job.spec));
      const notes = keptNotes(view.world(), access, ownerOf('job', status.name));
      return {
        ...status,
        explanation: [...status.explanation, ...notes.map((note) => `It waits because ${note}.`)],
      };
    },

    async listRuns({ name, limit, before }, { access }) {
      const job = await read(access, name);
      const runs = job.runs.filter(({ number }) => before === 0 || number < before).reverse();
      return { runs: runs.slice(0, limit || undefined).map((run) => job.run(run, 'last')) };
    },

    async getRun({ name, number }, { access }) {
      const job = await read(access, name);
      const run = job.runs.findLast((one) => (number === 0 ? wasAdmitted(one) : one.number === number));
      if (run !== undefined) return job.run(run, 'all');
      throw new TepuiError(
        'UNKNOWN_RUN',
        `job ${name} has no run ${number === 0 ? 'yet' : `${number} in its history`}`,
      );
    },

    async runJob({ name, arguments: args, mark_succeeded }, caller) {
      if (args.length > LONGEST_ARGUMENTS || args.includes('\0'))
        throw new TepuiError(
          'INVALID_ARGUMENT',
          `arguments must have at most ${LONGEST_ARGUMENTS} characters, and no NUL`,
        );
      const number = await change(caller, name, (draft) => {
        checkApiRights(caller.access, draft.spec);
        // Arguments reach a shell, so require the same rights for them as for changing the command.
        const grant = args === '' ? UNRESTRICTED : checkRun(caller.access, draft.spec);
        return mark_succeeded ? markSucceeded(draft) : startRun(draft, args, grant);
      });
      return { number };
    },

    stopRuns: async ({ name, number }, caller) => ({
      numbers: await change(caller, name, (draft) => stopRuns(draft, number || null)),
    }),

    async pauseJob({ name, paused }, caller) {
      await change(caller, name, (draft) => setPaused(draft, paused));
      return {};
    },

    async listQueue({ name }, { access }) {
      await currentState(replica);
      return inSlice(() => listQueue(view.world(), access, name.replace(/^\//, '')));
    },
  };
}

/**
 * Returns a job after checking access, or throws UNKNOWN_SERVICE or PERMISSION_DENIED. A job
 * that is being deleted can only be read.
 */
function findJob(
  world: World,
  access: Access,
  action: 'job.read' | 'job.write',
  given: string,
): Desired<JobSpec> {
  const name = given.replace(/^\//, '');
  const desired = name.includes('#') ? null : desiredOf(world, name);
  if (desired === null || !checkIfVisible(access, action, { role: desired.spec.role, name }))
    throw new TepuiError('UNKNOWN_SERVICE', `there is no job ${JSON.stringify(name.slice(0, 200))}`);
  if (action === 'job.write' && desired.deleted === true)
    throw new TepuiError('UNKNOWN_SERVICE', `job ${name} is being deleted`);
  return desired;
}
