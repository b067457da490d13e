import type { AgentDirectory } from '../common/names.js';
import type { Platform } from '../common/platform/index.js';
import type { Questions } from '../common/questions.js';
import type { AgentFitness } from '../control/host/fitness.js';
import type { AgentBackups } from '../data/backups/backups.js';
import type { AgentLeases } from '../data/leases/leases.js';
import type { AgentOptions } from '../options.js';
import type { Supervisor } from '../tasks/supervisor/port.js';
import type { Containers } from '../tasks/isolation/containers.js';
import type { AgentTaskTable } from '../tasks/table.js';

/** The options and shared objects that the functions in this directory need to create the agent's parts. */
export interface WiringContext {
  readonly options: AgentOptions;
  readonly directory: AgentDirectory;
  readonly platform: Platform;
  readonly questions: Questions;
  readonly later: LaterParts;
}

/**
 * Getters for parts that are created later than their users. Each throws until its part exists, so call them only in
 * callbacks.
 */
interface LaterParts {
  readonly leases: () => AgentLeases;
  readonly containers: () => Containers;
  readonly supervisor: () => Supervisor;
  readonly fitness: () => AgentFitness;
  readonly table: () => AgentTaskTable;
  readonly backups: () => AgentBackups;
}
