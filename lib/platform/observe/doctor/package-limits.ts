// Finds the parameter of an installed package that raises a container's memory or CPU limit.
import { orElse } from '../../../base/primitives/index.js';
import { ServiceRecords, splitOwner, type World } from '../../orchestrator/index.js';
import { lastShellArgument } from '../words.js';

interface Container {
  readonly name: string;
  readonly resource: 'mem' | 'cpus';
  readonly reserved: number;
}

type Params = Readonly<Record<string, unknown>>;

/**
 * Returns the `KEY=VALUE` that doubles the parameter which sizes the container. The masters do not have the package, so
 * they guess from names: a parameter for the resource whose value equals the reservation, or else a JVM's `heap`.
 */
export function largerSetting(params: Params, { name, resource, reserved }: Container): string | undefined {
  const own = `${name.split('/').at(-1)}${resource}`;
  const keys = Object.keys(params).filter((key) => /^\w+$/.test(key) && params[key] === reserved);
  const hasHeap = resource === 'mem' && typeof params['heap'] === 'number' && params['heap'] < reserved;
  const key =
    keys.find((one) => one.toLowerCase() === own) ??
    keys.find((one) => one === resource) ??
    (hasHeap ? 'heap' : undefined);
  return key && `${key}=${2 * Number(params[key])}`;
}

export function packageRemedy(
  world: World,
  installation: string,
  role: string,
  container: Container,
): { remedy: string; command: string } {
  const setting = largerSetting(recordedParams(world, installation, role), container);
  return setting === undefined
    ? {
        remedy:
          'Its package sets this limit. Raise a parameter that sizes it with `tepui upgrade`, or give it less work.',
        command: `tepui catalog status ${lastShellArgument(installation)}`,
      }
    : {
        remedy: "Raise the package's parameter with the command, which restarts the instances.",
        command: `tepui upgrade ${lastShellArgument(installation)} --set ${setting}`,
      };
}

/** Returns an installation's parameters from an annotation of its first service. A user can write any text there. */
function recordedParams(world: World, installation: string, role: string): Params {
  for (const { kind, name } of world.owners().map(splitOwner)) {
    if (kind !== 'service' || !name.startsWith(`${installation}/`)) continue;
    const desired = new ServiceRecords(world, name).desired();
    const record = desired?.spec.annotations['tepui.package'];
    if (record === undefined || desired?.manager !== `package:${installation}` || desired.spec.role !== role)
      continue;
    return orElse({}, () => ({ ...(JSON.parse(record) as { params?: Params }).params }));
  }
  return {};
}
