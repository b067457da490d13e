/** What an upgrade, or a repeated installation, may take from the record of another principal. Each throws PERMISSION_DENIED. */
import { TepuiError } from '../../../base/primitives/index.js';
import * as packages from '../../../platform/packages/index.js';
import type { PackageInstallation, PackageNeeds, Package } from '../../../platform/packages/index.js';
import type { Spec } from '../../../workloads/spec/index.js';
import {
  beyondAuthor,
  checkRights,
  launchRight,
  rightsUsedBy,
  secretRight,
  type Author,
  type Installed,
} from './author.js';

/** A package can read any file of this host into a spec. */
export function recordedOrigin({ installation: { origin }, author }: Installed): string {
  if (author === null || packages.catalogNames().includes(origin)) return origin;
  throw beyondAuthor(author, `read the package ${JSON.stringify(origin)} on this host`, 'Give --from');
}

export function recordedSoftwareDir({
  installation: { softwareDir },
  author,
}: Installed): string | undefined {
  if (author === null || softwareDir === undefined) return softwareDir;
  const action = `use the directory ${JSON.stringify(softwareDir)} on this host`;
  throw beyondAuthor(author, action, 'Give --software-dir');
}

/** A download can run code on this host, so the caller's own `settings` must lead to the same software. */
export function checkDownload(
  author: Author,
  found: Package,
  settings: PackageInstallation['settings'],
  key: string,
  id: string,
): void {
  try {
    const own = packages.renderNeeds(found, packages.parameterValues(found, settings)).software[key];
    if (own !== undefined && packages.softwareId(own) === id) return;
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
  }
  const action = `download the software ${key} that its parameters choose`;
  throw beyondAuthor(author, action, 'Repeat those parameters with --set');
}

export function checkDeployment(
  author: Author,
  installation: PackageInstallation,
  needs: PackageNeeds,
  specs: readonly Spec[],
): void {
  const { name, api, zookeeper, registry } = installation;
  if (registry !== undefined) throw beyondAuthor(author, 'make agents trust its registry');
  if (api?.token === true || zookeeper !== undefined) throw beyondAuthor(author, 'give it a token');
  for (const spec of specs) checkRights(author, spec.name, rightsUsedBy(spec));
  const secrets = Object.keys(needs.generatedSecrets).map((key) => packages.generatedSecret(name, key));
  checkRights(author, name, secrets.map(secretRight));
  const check = packages.agentCheckOf(installation, needs)?.spec;
  if (check !== undefined) checkRights(author, check.name, [launchRight(check.role!, check.user, false)]);
}
