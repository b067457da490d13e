// A task supervisor outlives upgrades and rollbacks, and starts these programs by the paths that it was given. The paths are
// therefore the same in every release: the build writes a forwarding file at each (bin/forwarding-files.js).
import { fileURLToPath } from 'node:url';

/** The task supervisor's program. The standby shell that watches a supervisor runs this file again if the supervisor dies. */
export const SUPERVISOR_MAIN: string = fileURLToPath(new URL('../holder/main.js', import.meta.url));

/** The helper that enters a task's cgroups and namespaces, and then executes its command. */
export const EXEC_HELPER_MAIN: string = fileURLToPath(new URL('../holder/exec/main.js', import.meta.url));
