import { listSoftware } from '../uploads/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import type { World } from '../orchestrator/engine/index.js';
import { softwareNamedBy } from '../orchestrator/launch/index.js';
import { ServiceRecords, serviceNames } from '../orchestrator/services/index.js';

/** How long after uploading its software an installation may still apply its services. */
const INSTALL_MS = 3_600_000;

/** Whether a package with software was installed or upgraded after the last backup of the state, which was at `savedMs`. */
export function hasUnsavedSoftware(
  stateMachine: StateMachine,
  world: World,
  savedMs: number,
  nowMs: number,
): boolean {
  const recent = listSoftware(stateMachine).filter(({ wanted_ms }) => wanted_ms + INSTALL_MS > savedMs);
  if (recent.length === 0) return false;
  return serviceNames(world).some((name) => {
    const desired = new ServiceRecords(world, name).desired();
    if (desired === null || desired.versionMs <= savedMs || desired.versionMs >= nowMs) return false;
    return softwareNamedBy(desired.spec).some((sha256) => recent.some((one) => one.sha256 === sha256));
  });
}
