/** A replica's request that changes the cluster's state. Reads, declines and acknowledgements are not recorded. */
export type ProgramCall =
  | { readonly kind: 'launch'; readonly tasks: readonly string[] }
  /** A `Scheduler` queues a task. Its id is empty if the masters derive it. */
  | { readonly kind: 'submit'; readonly task: string }
  /** `text` is the operation and its path, as in "create /lock". `ephemeral` marks a write that only creates ephemeral znodes. */
  | { readonly kind: 'write'; readonly text: string; readonly ephemeral?: true }
  | { readonly kind: 'kill'; readonly task: string }
  | { readonly kind: 'teardown' };

/**
 * What a replica learned about a call. The outcome is `unknown` if no reply reached the replica, or if the reply itself
 * said so.
 */
export type ProgramCallOutcome =
  { readonly kind: 'done' } | { readonly kind: 'refused' | 'unknown'; readonly reason: string };

/** Something that a master told a replica, other than the reply to a call. */
export type MasterNotice =
  | { readonly kind: 'subscribed' }
  | { readonly kind: 'update'; readonly task: string; readonly state: string }
  /** `AwaitLock` has reported that the contender with this path has its lock, or has lost it. */
  | { readonly kind: 'lock'; readonly contender: string; readonly isHeld: boolean }
  /** The scheduler API's ERROR event, or the expiry of a ZooKeeper session. */
  | { readonly kind: 'error'; readonly message: string };

/** Something that one replica of the user's program did, or that happened to it. */
export type ReplicaEvent =
  | { readonly kind: 'started'; readonly pid: number }
  /**
   * `how` is the exit code or the signal's name. `killed` is true if the harness killed the process, and `deposed` if it
   * exited with an error after another replica of its `Scheduler` had become active.
   */
  | { readonly kind: 'exited'; readonly how: string; readonly killed: boolean; readonly deposed?: true }
  | { readonly kind: 'output'; readonly line: string }
  | { readonly kind: 'connected' | 'disconnected'; readonly master: string; readonly protocol: string }
  /** `resent` is true if the call repeats an unanswered one under the same session and sequence number. */
  | {
      readonly kind: 'call';
      readonly call: ProgramCall;
      readonly outcome: ProgramCallOutcome;
      readonly resent: boolean;
    }
  | MasterNotice
  /** Stands for `count` events that exceeded the limit of the replica's journal. */
  | { readonly kind: 'omitted'; readonly count: number; readonly what: string };

/**
 * The state of the program when the harness stopped waiting for it. It is `finished` if all replicas have exited with
 * 0, and `idle` if it has no unfinished task and has not launched or written for a while.
 */
export type ProgramState = 'finished' | 'idle' | 'busy';

/** What the history records about the user's program. */
export type ProgramEvidence =
  /** The options of the run. `command` is null for the sample framework. */
  | {
      readonly kind: 'program';
      readonly command: string | null;
      readonly replicas: readonly string[];
      readonly check: string | null;
      readonly expectProgress: boolean;
    }
  /** `atNs` is the time of the event. The history may get the event later than that. */
  | {
      readonly kind: 'replica';
      readonly replica: string;
      readonly atNs: number;
      readonly event: ReplicaEvent;
    }
  /** A replica's exit with an error, with the last lines of its output. */
  | {
      readonly kind: 'crash';
      readonly replica: string;
      readonly how: string;
      readonly output: readonly string[];
    }
  /** A framework of the program has become `connected`, `disconnected` or `removed`. */
  | { readonly kind: 'framework'; readonly id: string; readonly state: string }
  /** A replica still waited on its subscription, `limitSeconds` after that connection had gone silent. */
  | { readonly kind: 'unnoticed-silence'; readonly replica: string; readonly limitSeconds: number }
  /** The command of a task. `launch` is the same as in the evidence `task`. */
  | {
      readonly kind: 'task-command';
      readonly task: string;
      readonly launch: string;
      readonly command: string;
    }
  /** `progressed` is true if the program finished, or worked after the last fault, as `--expect-progress` defines it. */
  | {
      readonly kind: 'program-settled';
      readonly state: ProgramState;
      readonly progressed: boolean;
      readonly limitSeconds: number;
    }
  /** The result of `--check`. `how` is the exit code or the signal's name, or null if the check timed out. */
  | {
      readonly kind: 'check';
      readonly how: string | null;
      readonly limitSeconds: number;
      readonly output: readonly string[];
    };
