// Checks the images and stored files that a framework's task names.
import type { Access, LaunchRights } from '../../../protocol/auth/index.js';
import type { FrameworkId } from '../../../base/primitives/index.js';
import type { StateMachine } from '../../../consensus/state/index.js';
import { decodeTaskSpec, storedFileOf } from '../../../protocol/wire/index.js';
import { fileRefusal, holdsFile } from '../access/holdings.js';
import type { ProcessInfo } from '../access/launch-rights.js';
import { imageRefusal, mayRunFrom, ownRepositoryOf, recordedRole } from '../access/repositories.js';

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
