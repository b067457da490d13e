import type { Accept } from './accept/types.js';
import type { AgentCommand } from './agents/types.js';
import type { ClusterCommand } from './cluster/types.js';
import type { CoordinationCommand } from './zookeeper/types.js';
import type { ConversionCommand } from './conversions/types.js';
import type { RecordsWrite } from './records/types.js';
import type { ExecutorCommand } from './executors/types.js';
import type { FrameworkCommand } from './frameworks/types.js';
import type { MembershipCommand } from './membership/types.js';
import type { OperationCommand } from './operations/types.js';
import type { RestoreCommand } from './restores/types.js';
import type { RoleCommand } from './roles/types.js';
import type { InSession, SessionCommand } from './sessions/types.js';
import type { TaskCommand, TaskKill } from './tasks/types.js';
import type { Fence, Transaction, TreeTransaction } from './transactions/types.js';
import type { TreeCommand } from './tree/types.js';

/** A command that wraps no other command. */
export type UnwrappedCommand =
  | Accept
  | AgentCommand
  | ClusterCommand
  | CoordinationCommand
  | ConversionCommand
  | ExecutorCommand
  | FrameworkCommand
  | MembershipCommand
  | OperationCommand
  | RecordsWrite
  | RestoreCommand
  | RoleCommand
  | SessionCommand
  | TaskCommand
  | TreeCommand
  | TreeTransaction;

/**
 * A scheduler's call together with a fence, a transaction or both. Either the call and the transaction both take effect,
 * or neither does. The result is the call's.
 */
export interface WithTransaction<Inner extends UnwrappedCommand = UnwrappedCommand> {
  readonly kind: 'with-transaction';
  readonly fence: Fence | null;
  readonly transaction: Transaction | null;
  readonly command: Inner;
}

/** A launch or kill of a hosted framework, together with its records. Either both take effect, or neither does. */
export interface WithRecords {
  readonly kind: 'with-records';
  readonly records: RecordsWrite;
  readonly command: Accept | TaskKill;
}

/** Any command that changes the state, without the `in-session` wrapper. */
export type PlainCommand = UnwrappedCommand | WithTransaction | WithRecords;

/** A command as it is proposed: either plain, or wrapped in a client session so that it runs at most once. */
export type Command = PlainCommand | InSession<PlainCommand>;

export type CommandKind = Command['kind'];
