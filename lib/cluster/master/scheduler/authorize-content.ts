// Checks the images, stored files and volumes that a framework's task names.
import type { Access, LaunchRights } from '../../../protocol/auth/index.js';
import { TepuiError, type FrameworkId } from '../../../base/primitives/index.js';
import { isBuiltInFramework, type AcceptTask, type StateMachine } from '../../../consensus/state/index.js';
import {
  decodeTaskSpec,
  findStoredUpload,
  storedFileOf,
  type Delegated,
  type mesos,
} from '../../../protocol/wire/index.js';
import { fileRefusal, holdsFile, teamOf } from '../access/holdings.js';
import type { ProcessInfo } from '../access/launch-rights.js';
import { checkVolumeUse } from '../access/owner-records.js';
import { imageRefusal, mayRunFrom, ownRepositoryOf, recordedRole } from '../access/repositories.js';
import { findFile, isHeldBy } from '../access/stored-files.js';

/** How many of the framework's tasks a check decodes at most. */
const MOST_TASKS = 200;

function imagesOf({ container, executor }: ProcessInfo): string[] {
  const names = [container?.docker?.image, container?.mesos?.image?.docker?.name];
  return [...names.filter((name) => name !== undefined), ...(executor ? imagesOf(executor) : [])];
}

function urisOf({ command, executor }: ProcessInfo): string[] {
  return [...(command?.uris ?? []).map(({ value }) => value), ...(executor ? urisOf(executor) : [])];
}

/** Checks the tasks of one ACCEPT. */
export class ContentCheck {
  private readonly stateMachine: StateMachine;
  private readonly access: Access;
  private readonly frameworkId: FrameworkId;
  private launched: ReadonlySet<string> | undefined;

  constructor(stateMachine: StateMachine, access: Access, frameworkId: FrameworkId) {
    this.stateMachine = stateMachine;
    this.access = access;
    this.frameworkId = frameworkId;
  }

  check(task: ProcessInfo, rights: LaunchRights): void {
    const { stateMachine, access } = this;
    for (const image of imagesOf(task)) {
      const repository = ownRepositoryOf(stateMachine, image);
      if (repository === undefined) continue;
      const role = recordedRole(stateMachine, repository);
      if (!mayRunFrom(access, role === undefined ? [] : [role], rights) && !this.hasLaunched(image))
        throw imageRefusal(access, image);
    }
    for (const uri of urisOf(task)) {
      const file = storedFileOf(uri);
      if (file !== undefined && !holdsFile(stateMachine, access, file) && !this.hasLaunched(uri))
        throw fileRefusal(file);
    }
  }

  /** May throw OwnerUnrecorded. The volumes of a service or job were checked when its spec was applied. */
  checkVolumes(roles: readonly string[], task: AcceptTask): void {
    if (!isBuiltInFramework(this.frameworkId)) checkVolumeUse(this.stateMachine, this.access, roles, task);
  }

  /**
   * Throws unless the caller holds the task's stored upload, and returns the caller's team. Returns undefined if the task
   * gets no stored upload. Its agent then refuses a `directory://` URI.
   */
  checkStoredUpload(task: Delegated<mesos.TaskInfo>): string | undefined {
    const upload = findStoredUpload(task.command);
    // The orchestrator launches with its own rights, so a spec's `uris` would reach every team's files.
    if (upload === null || isBuiltInFramework(this.frameworkId)) return undefined;
    if (task.executor !== undefined || task.launch !== undefined) return undefined;
    const file = findFile(this.stateMachine, upload.sha256);
    if (file?.size === upload.size && isHeldBy(this.access, file)) return teamOf(this.access) ?? '';
    throw new TepuiError(
      'FILE_MISSING',
      `your team has no directory ${upload.sha256.slice(0, 12)} of ${upload.size} bytes on the masters; upload it again`,
    );
  }

  /** A framework can launch more of what it runs, even if that began before the image had a role or the file a team. */
  private hasLaunched(imageOrUri: string): boolean {
    this.launched ??= new Set(this.namedByTasks());
    return this.launched.has(imageOrUri);
  }

  private namedByTasks(): string[] {
    const named: string[][] = [];
    for (const task of this.stateMachine.tasks.listing(this.frameworkId, false)) {
      const info = (task && decodeTaskSpec(task.spec)) ?? {};
      if (named.push([...imagesOf(info), ...urisOf(info)]) === MOST_TASKS) break;
    }
    return named.flat();
  }
}
