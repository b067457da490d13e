/** Refuses a cluster on which the project's services would wait or fail. */
import { TepuiError } from '../../../base/primitives/index.js';
import { containersOf } from '../../../workloads/spec/index.js';
import { diagnosticsService } from '../../../protocol/wire/index.js';
import type { ComposeStep } from './steps.js';

export const supportStep: ComposeStep = async ({ operator, project }) => {
  const support = await operator
    .invoke(diagnosticsService.methods.containerSupport, {})
    .catch((error: unknown) => {
      if (error instanceof TepuiError && error.code === 'PERMISSION_DENIED') return null;
      throw error;
    });
  const faults: string[] = [];
  if (support?.cluster_network === false && project.loaded.some(({ spec }) => spec.network === 'cluster'))
    faults.push(
      "Compose's services need the cluster network, which is off. Add `network: {range: 10.208.0.0/16, virtualRange: 10.209.0.0/16}` to the masters' configuration, and restart them. See docs/guides/network.md",
    );
  const usesImages = project.loaded.some(({ spec }) =>
    containersOf(spec).some(({ image }) => image !== undefined),
  );
  if (support?.image_fault && usesImages)
    faults.push(
      `no agent can run Compose's services. One says: ${support.image_fault}. See docs/guides/containers.md`,
    );
  if (faults.length > 0) throw new TepuiError('USAGE', faults.join('\n       '));
  return {};
};
