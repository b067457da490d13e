// Builds the agent's side of its task supervisors.
import fs from 'node:fs';
import { HolderClient } from './holder/client.js';
import { holderLauncher } from './holder/launcher.js';
import type { Holder } from './holder/port.js';
import { DrainingHolder } from './holder/upgrade.js';
import { START_TIMEOUT_MS } from './host/settings.js';
import { lockOwner } from './lock.js';
import { FORMER_SUPERVISOR, agentFolder, type AgentFolder } from './names.js';
import type { AgentOptions } from './options.js';
import type { Platform } from './platform/index.js';
import type { PreparingHolder } from './processes/preparing-holder.js';
import { TimedHolder } from './processes/timed-holder.js';

export function makeHolder(options: AgentOptions, folder: AgentFolder, platform: Platform): Holder {
  const current = holderClient(options, folder, platform);
  const former = agentFolder(folder.root, FORMER_SUPERVISOR);
  if (!fs.existsSync(former.holderJournal) && lockOwner(former.holderLock, platform) === undefined)
    return current;
  return new DrainingHolder(
    holderClient(options, former, platform),
    current,
    former.holderJournal,
    options.logger,
  );
}

export function limitStarts(
  { startTimeoutMs = START_TIMEOUT_MS, timers }: AgentOptions,
  holder: PreparingHolder,
): Holder {
  return new TimedHolder(holder, {
    limitMs: startTimeoutMs,
    isProgressing: (name) => holder.isProgressing(name),
    timers,
  });
}

function holderClient(options: AgentOptions, folder: AgentFolder, platform: Platform): Holder {
  const { clock, timers, logger, lifelineFd, holderMain } = options;
  const launch = holderLauncher({
    folder,
    ...(lifelineFd === undefined ? {} : { lifelineFd }),
    ...(holderMain === undefined ? {} : { mainFile: holderMain }),
  });
  return new HolderClient({ folder, platform, launch, clock, timers, logger });
}
