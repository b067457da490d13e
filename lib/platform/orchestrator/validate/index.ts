/** The masters' checks of an apply that need no cluster, for `tepui apply --validate`. */
import { TepuiError } from '../../../base/primitives/index.js';
import { specsToApply } from '../../../client/internal/index.js';
import { faultLine, kindOf, type ServiceSpec, type Spec } from '../../../workloads/spec/index.js';
import { CLIENT_MESSAGE_LIMIT_BYTES } from '../../../protocol/wire/index.js';
import { FAULTS_SHOWN, checkApplyLimits } from '../api/apply-limits.js';
import { launchFaults } from '../api/faults.js';
import { cycleFaultFinder, portFaults } from '../api/lookup-faults.js';

/** Throws the errors that any cluster would give for an apply of these specs. It does not check references to other specs. */
export function validateApply(specs: readonly Spec[], manager: string): void {
  checkApplyLimits({ specs, remove: [], manager });
  const bytes = specsToApply(specs, []).reduce((sum, { json = '' }) => sum + Buffer.byteLength(json), 0);
  if (bytes > CLIENT_MESSAGE_LIMIT_BYTES)
    throw new TepuiError(
      'TOO_LARGE',
      `the specs have ${bytes} bytes, and one apply takes ${CLIENT_MESSAGE_LIMIT_BYTES}; split it, and give each part its own manager (CLI: --manager)`,
    );
  const services = new Map(specs.filter((spec) => spec.kind === 'service').map((spec) => [spec.name, spec]));
  const cycleFaults = cycleFaultFinder((name) => services.get(name));
  const faults = specs.flatMap((spec) =>
    [...launchFaults(spec), ...targetFaults(spec, services), ...cycleFaults(spec)].map((fault) =>
      faultLine(spec, fault),
    ),
  );
  if (faults.length > 0) throw new TepuiError('INVALID_ARGUMENT', faults.slice(0, FAULTS_SHOWN).join('\n'));
}

function targetFaults(
  { lookups = {}, sharedVolumes, role }: Spec,
  given: ReadonlyMap<string, ServiceSpec>,
): string[] {
  return [
    ...Object.entries(lookups).flatMap(([key, { service, port }]) => {
      const target = given.get(service);
      return target === undefined ? [] : portFaults(`lookups.${key}`, target, port);
    }),
    ...sharedVolumes.flatMap(({ from }, i) => {
      const target = given.get(from);
      if (target === undefined || (kindOf(target) === 'volume' && target.role === role)) return [];
      return `sharedVolumes.${i}.from: ${from} is a ${kindOf(target)} in the role ${target.role}; name a shared volume in the role ${role}`;
    }),
  ];
}
