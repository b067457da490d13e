// A hosted framework has no client. The leader runs it for a scheduler's queue, so it counts as connected for good.
import type { NodeId } from '../../../base/primitives/index.js';
import type { StreamIdentity } from '../agents/types.js';
import type { FrameworkView } from './types.js';

/** The connection of every hosted framework. No master has this node id. */
export const HOSTED_CONNECTION: StreamIdentity = { member: 'leader@' as NodeId, stream: 0 };

export function isHosted(framework: FrameworkView | null): boolean {
  const status = framework?.status;
  return status?.kind === 'connected' && status.connection.member === HOSTED_CONNECTION.member;
}
