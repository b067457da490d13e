import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { Logger } from '../../../base/primitives/index.js';
import { fileName } from '../../common/names.js';
import type { Isolator } from './types.js';

/** Sets LB_PREVIOUS_SANDBOX for a load balancer, so that it can take over the access log of its previous task on this agent. */
export function balancerSandboxIsolator(directory: string, logger: Logger): Isolator {
  return {
    prepare({ isBalancer, sandbox }, order) {
      if (isBalancer !== true) return order;
      const file = path.join(directory, `balancer-${fileName(order.env['TEPUI_SERVICE'] ?? '')}`);
      return exchange(file, sandbox, logger).then((previous) => ({
        ...order,
        env: { ...order.env, LB_PREVIOUS_SANDBOX: previous },
      }));
    },
  };
}

/**
 * Records the new sandbox, and returns the previous one. Errors are only logged, since a load balancer must also start
 * on a full disk.
 */
async function exchange(file: string, sandbox: string, logger: Logger): Promise<string> {
  const previous = await readFile(file, 'utf8').catch(() => '');
  await writeFile(file, sandbox, { mode: 0o600 }).catch((error: unknown) =>
    logger.warn(
      { file, error: String(error) },
      "cannot record the load balancer's sandbox; its next task starts a new access log",
    ),
  );
  return previous;
}
