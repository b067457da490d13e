// With cgroups v2, nice values have no effect between tasks and Tepui's own processes, so cgroup weights are used instead.
import fs from 'node:fs';
import path from 'node:path';
import type { Logger } from '../../../../base/primitives/index.js';
import { demoteWith } from '../../../../base/tools/index.js';
import { readControl, writeControl } from '../../../common/platform/cgroup-files.js';
import type { CgroupParent } from './hierarchies.js';
import { isTasksScope, setScopeProperty } from './systemd.js';

const DEFAULT_WEIGHT = '100';
/** The CPU weight of all tasks together. Against the default weight of 100 of `system.slice`, they get a fifth of a busy CPU. */
const TASKS_WEIGHT = '25';
/** The cgroup of the agent's long-running tools. It is a sibling of the tasks' cgroups, with the weight of one CPU. */
const TOOLS = 'tools';

/**
 * Gives all tasks, and the agent's long-running tools, a lower CPU weight than the host's services. Keeps a weight that
 * the operator chose.
 */
export async function subordinate(
  { version, files, directory }: CgroupParent,
  logger: Logger,
): Promise<void> {
  if (version === 1 || !files.has('cpu.weight')) return;
  try {
    fs.mkdirSync(path.join(directory, TOOLS), { recursive: true });
    // Ignore errors, since the tool may have exited.
    demoteWith((pid) => fs.writeFile(path.join(directory, TOOLS, 'cgroup.procs'), String(pid), () => {}));
    if (readControl(directory, 'cpu.weight') !== DEFAULT_WEIGHT) return;
    if (isTasksScope(directory)) await setScopeProperty(directory, `CPUWeight=${TASKS_WEIGHT}`);
    else writeControl(directory, 'cpu.weight', TASKS_WEIGHT);
  } catch (error) {
    logger.warn({ parent: directory, cause: String(error) }, 'cannot lower the CPU weight of tasks');
  }
}
