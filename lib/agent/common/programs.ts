// A task supervisor outlives upgrades and rollbacks, and starts these programs for as long as it runs. If one of them moves,
// its path needs a forwarding file (bin/forwarding-files.js) until such supervisors have expired.
import { fileURLToPath } from 'node:url';

/** The task supervisor's program. The standby shell that watches a supervisor runs this file if the supervisor dies. */
export const SUPERVISOR_MAIN: string = fileURLToPath(new URL('../tasks/supervisor/main.js', import.meta.url));

/** The helper that enters a task's cgroups and namespaces, and then executes its command. */
export const EXEC_HELPER_MAIN: string = fileURLToPath(
  new URL('../tasks/supervisor/exec/main.js', import.meta.url),
);
