// Creates the agent's client of the task supervisor, and puts a time limit on starts.
import { SupervisorClient } from '../tasks/supervisor/client.js';
import { supervisorLauncher } from '../tasks/supervisor/launcher.js';
import type { Supervisor } from '../tasks/supervisor/port.js';
import { START_TIMEOUT_MS } from '../common/host-settings.js';
import type { AgentDirectory } from '../common/names.js';
import type { AgentOptions } from '../options.js';
import type { Platform } from '../common/platform/index.js';
import type { PreparingSupervisor } from '../tasks/processes/preparing-supervisor.js';
import { TimedSupervisor } from '../tasks/processes/timed-supervisor.js';

export function makeSupervisor(
  options: AgentOptions,
  directory: AgentDirectory,
  platform: Platform,
): Supervisor {
  const { clock, timers, logger, lifelineFd, supervisorMain } = options;
  const launch = supervisorLauncher({
    directory,
    ...(lifelineFd === undefined ? {} : { lifelineFd }),
    ...(supervisorMain === undefined ? {} : { mainFile: supervisorMain }),
  });
  return new SupervisorClient({ directory, platform, launch, clock, timers, logger });
}

export function limitStarts(
  { startTimeoutMs = START_TIMEOUT_MS, timers }: AgentOptions,
  supervisor: PreparingSupervisor,
): Supervisor {
  return new TimedSupervisor(supervisor, {
    limitMs: startTimeoutMs,
    isProgressing: (name) => supervisor.isProgressing(name),
    timers,
  });
}
