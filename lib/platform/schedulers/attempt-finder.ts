// Finds the attempts of schedulers' tasks, for reading their sandboxes. It works even after the masters have forgotten the
// Mesos task.
import { finishInSlices } from '../../base/offload/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import type { Access } from '../../protocol/auth/index.js';
import type { api } from '../../protocol/wire/index.js';
import { findAttempt, latestAttempt, sandboxTarget, type FoundAttempt } from './directory.js';
import { HEAD_NAMESPACE, PHASES, hexDigest, idsIn, readHead, type SchedulerHead } from './records.js';

/** Matches an attempt's Mesos task id. It captures the task's id, or else a sanitized id and the hash of the real one. */
const ATTEMPT_ID = /^([^~]*)(?:~([\da-f]{16}))?(?:~[\da-z]+)?\.\d+$/;
const REMEMBERED_HASHES = 1000;

export class AttemptFinder {
  /** Maps recently looked-up hashes to their task ids. It is a cache, since reading a sandbox takes many calls. */
  private readonly idOfHash: Map<string, string> = new Map();

  ofTask(state: StateMachine, access: Access, named: api.SchedulerName, id: string): FoundAttempt {
    return findAttempt(state, access, named, id);
  }

  /**
   * Finds the attempt with this Mesos task id, if it is its task's latest and the caller may read its sandbox, or returns
   * null. `framework` is an id, the scheduler's name, or empty for any. Rejects with INVALID_ARGUMENT if several attempts
   * match.
   */
  async withTaskId(
    state: StateMachine,
    access: Access,
    framework: string,
    taskId: string,
  ): Promise<FoundAttempt | null> {
    const found = await finishInSlices(this.search(state, access, framework, taskId));
    if (found.length <= 1) return found[0] ?? null;
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `${found.length} schedulers have a task ${JSON.stringify(taskId)}; name its scheduler with --framework, or use \`tepui schedulers logs\``,
    );
  }

  private *search(
    state: StateMachine,
    access: Access,
    framework: string,
    taskId: string,
  ): Generator<void, FoundAttempt[]> {
    const [, stem, hash] = ATTEMPT_ID.exec(taskId) ?? [];
    const found: FoundAttempt[] = [];
    if (stem === undefined) return found;
    // Search every scheduler: a scheduler gets a new framework when it is reopened, so only its tasks' records name the
    // earlier ones.
    for (const key of state.store.keysOf(HEAD_NAMESPACE)) {
      const head = readHead(state, key);
      if (head !== null && access.allows('sandbox.read', sandboxTarget(access, head))) {
        const id =
          hash === undefined
            ? stem
            : (this.idOfHash.get(hash) ?? (yield* this.idWithHash(state, head, hash)));
        const attempt = id === null ? null : latestAttempt(state, head, id);
        if (attempt?.taskId === taskId && attempt.frameworkId === framework) return [attempt];
        if (attempt?.taskId === taskId && (framework === '' || framework === head.name)) found.push(attempt);
      }
      yield;
    }
    return found;
  }

  private *idWithHash(
    state: StateMachine,
    head: SchedulerHead,
    hash: string,
  ): Generator<void, string | null> {
    for (const phase of PHASES)
      for (const id of idsIn(state, head.id, phase)) {
        if (hexDigest(id, hash.length) === hash) {
          if (this.idOfHash.size >= REMEMBERED_HASHES) this.idOfHash.clear();
          this.idOfHash.set(hash, id);
          return id;
        }
        yield;
      }
    return null;
  }
}
