/** Keeps an upgrade from undoing `tepui services scale` where that would take data out of service. */
import { TepuiError } from '../../../base/primitives/index.js';
import type { Service } from '../../../client/index.js';
import type { Spec } from '../../../workloads/spec/index.js';

/** Throws USAGE. `withFormerParameters` renders the same package with the parameters from before the command. */
export function checkKeepsInstances(
  services: readonly Service[],
  specs: readonly Spec[],
  withFormerParameters: () => readonly Spec[],
): void {
  for (const spec of specs) {
    if (spec.kind !== 'service' || spec.volumes.length === 0) continue;
    const { name, instances } = spec;
    const desired = services.find((one) => one.name === name)?.spec?.instances ?? 0;
    if (typeof desired !== 'number' || instances === 'per-agent' || instances >= desired) continue;
    const former = withFormerParameters().find((one) => one.kind === 'service' && one.name === name);
    if (former?.kind === 'service' && former.instances === instances)
      throw new TepuiError(
        'USAGE',
        `${name} has ${desired} instances with volumes, and the package's parameters would leave ${instances}. Give the number with --set, or first run \`tepui services scale ${name} ${instances}\``,
      );
  }
}
