import fs from 'node:fs';
import type { AgentId } from '../../../base/primitives/index.js';
import { agentDirectory } from '../../common/names.js';
import { scanFrames } from './frames.js';
import type { CheckpointChange } from './model.js';

/** Reads the agent's id from its log, even while the agent runs. Null if it has not registered, or knows that it was removed. */
export function storedAgentId(dataDir: string): AgentId | null {
  const { checkpoint } = agentDirectory(dataDir);
  if (!fs.existsSync(checkpoint)) return null;
  const changes = scanFrames(fs.readFileSync(checkpoint)).records as CheckpointChange[];
  return changes.findLast((change) => change.op === 'identity')?.agentId ?? null;
}
