/** What a command finds out and does for a Compose project before it sends the specs. */
import type { Operator } from '../../../client/index.js';
import type { ComposeAnswers, ComposeSpecs } from '../../../workloads/spec-files/read/index.js';
import type { Context } from '../context.js';
import type { ApplyFlags } from '../services/apply-flags.js';
import type { FirstImport } from '../volumes/first-import.js';
import type { LocalEdit } from '../volumes/local-edits.js';

export interface StepRun {
  readonly context: Context<ApplyFlags>;
  readonly operator: Operator;
  /** As mapped with the answers so far. `needs` says what there is to do. */
  readonly project: ComposeSpecs;
  /** False for `diff` and `--dry-run`, which perform no action. */
  readonly performs: boolean;
}

export interface ComposeAction {
  /** For `diff` and `--dry-run`, and before it is performed: `secret shop/db: set`. */
  readonly description: string;
  /** Said if a deployment fails afterwards, since nothing undoes the action. */
  readonly hintAfterFailure?: string;
  /** It is not reached if the masters refuse a dry run of the specs. */
  perform(): Promise<ComposeAnswers | undefined>;
}

export interface ComposeFindings {
  readonly answers?: ComposeAnswers;
  readonly actions?: readonly ComposeAction[];
  /** Each a whole line. `composeLines` adds file and line. */
  readonly warnings?: readonly string[];
  /** Lines that `--strict` does not count. */
  readonly notes?: readonly string[];
  /** They run once the specs are stored. */
  readonly imports?: readonly FirstImport[];
  /** They are delivered just before the specs are stored. */
  readonly edits?: readonly LocalEdit[];
}

/** Asks the cluster or this host, and changes nothing. It throws if the apply cannot work. */
export type ComposeStep = (run: StepRun) => Promise<ComposeFindings>;
