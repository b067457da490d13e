// The code that runs on the simulated platform. `load.ts` imports this file.
export { CopyCalls } from '../../../../lib/agent/copies/calls.js';
export { CopySets } from '../../../../lib/agent/copies/copy-sets.js';
export { CopyListener } from '../../../../lib/agent/copies/stream/listener.js';
export { CopiedVolumes } from '../../../../lib/agent/copies/volumes.js';
export { LeaseFiles } from '../../../../lib/agent/leases/files.js';
export { LeaseGuard } from '../../../../lib/agent/leases/guard.js';
export { AgentLeases } from '../../../../lib/agent/leases/leases.js';
export { BackupScheduler } from '../../../../lib/orchestrator/backups/scheduler.js';
