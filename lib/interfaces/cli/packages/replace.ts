/** The step `replace`. */
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import * as packages from '../../../platform/packages/index.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { ServiceWatcher } from '../services/watcher.js';
import { printable } from '../table.js';
import type { Installed } from './author.js';
import { allServices, report } from './cluster.js';

const MAX_FAILURES = 3;

/** A replacement is not a deployment, so `follow` cannot wait for it. */
async function becomesReady(context: Context, operator: Operator, name: string, ordinal: number) {
  const before = await operator.services.get(name);
  const old = new Set(before.instances.flatMap(({ id, taskIds }) => [id, ...taskIds]));
  const failed = new Set<string>();
  const watcher = new ServiceWatcher(operator.services, [name], { details: true });
  await operator.services.replace(name, String(ordinal));
  report(context, `${name}: replacing instance ${ordinal}`);
  for (let shown = ''; failed.size < MAX_FAILURES;) {
    const service = (await watcher.next()).get(name);
    if (service === undefined) throw new TepuiError('UNKNOWN_SERVICE', `${name} was removed`);
    if (service.instances.some((one) => one.ordinal === ordinal && one.ready && !old.has(one.id)))
      return true;
    const reason = service.waiting[0]?.reason ?? shown;
    if (reason !== shown) report(context, `${name}: ${(shown = reason)}`);
    const { taskId } = service.lastFailure ?? {};
    if (taskId !== undefined && taskId !== before.lastFailure?.taskId && !old.has(taskId)) failed.add(taskId);
  }
  const last = printable([...failed].at(-1)!);
  context.io.err(`tepui: the new instance keeps failing; see why with \`tepui logs ${last} --stderr\`\n`);
  return false;
}

function samePackage({
  origin,
  package: name,
  version,
}: packages.PackageInstallation): packages.Package | undefined {
  try {
    const found = packages.loadPackage(origin);
    return found.name === name && found.version === version ? found : undefined;
  } catch (error) {
    if (error instanceof TepuiError) return undefined;
    throw error;
  }
}

/** Gives the package's jobs the new address, which restarts nothing. False if the package has changed, is gone or is another principal's choice. */
async function refreshJobs(operator: Operator, { installation, author }: Installed): Promise<boolean> {
  const { name } = installation;
  const found = author === null ? samePackage(installation) : undefined;
  if (found === undefined) return false;
  const find = packages.endpointsIn(await allServices(operator), name, true);
  const manager = packages.managerOf(name);
  const stored = (await operator.jobs.list(`${name}/`)).items;
  const foreign = new Set(stored.filter((job) => job.manager !== manager).map((job) => job.name));
  const jobs = packages
    .entriesOf(found)
    .flatMap((entry) => (entry[0] === 'jobs' && packages.renderSpec(found, installation, entry, find)) || [])
    .filter((job) => !foreign.has(job.name));
  if (jobs.length > 0) await operator.services.apply(jobs, { manager });
  return true;
}

export async function replace(
  context: Context,
  operator: Operator,
  installed: Installed,
  name: string,
  args: readonly string[],
): Promise<number> {
  if (!/^\d+$/.test(args.join(' ')))
    throw new TepuiError('USAGE', 'give the ordinal of one instance to replace, such as 2');
  const ordinal = Number(args[0]);
  if (!(await becomesReady(context, operator, name, ordinal))) return EXIT.endedBadly;
  const stale = (await refreshJobs(operator, installed)) ? 'services' : 'services or jobs';
  report(
    context,
    `${name}: instance ${ordinal} is ready. If other ${stale} have its address, \`tepui upgrade\` gives them the new one.`,
  );
  return EXIT.done;
}
