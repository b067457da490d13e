/** Chooses the archives of an installation, and where agents get them. */
import path from 'node:path';
import { TepuiError } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import * as packages from '../../../platform/packages/index.js';
import type {
  SoftwareArchive,
  PackageInstallation,
  PackageNeeds,
  Package,
  PackageSoftware,
} from '../../../platform/packages/index.js';
import { authService, platformName, softwareChecksum, softwareUri } from '../../../protocol/wire/index.js';
import type { ClientFlags, Context } from '../context.js';
import { driverJar } from '../driver/jar.js';
import type { Installed } from './author.js';
import { allServices, report } from './cluster.js';
import { checkDownload, recordedSoftwareDir } from './redeploy-checks.js';
import { softwareStatus, type Shipment } from './send-software.js';

export interface SoftwareFlags extends ClientFlags {
  readonly archive?: readonly string[];
  readonly softwareDir?: string;
  readonly softwareUrl?: string;
  readonly softwareInCluster?: boolean;
  readonly platform?: string;
}

export interface SoftwareRequest {
  readonly context: Context<SoftwareFlags>;
  /** Absent for `tepui catalog fetch`. */
  readonly operator?: Operator;
  readonly found: Package;
  readonly needs: PackageNeeds;
  /** The parameters that this command sets. */
  readonly given: PackageInstallation['settings'];
  readonly record?: Installed | undefined;
}

type Location = Pick<PackageInstallation, 'softwareDir' | 'softwareUrl'>;

export interface SoftwarePlan extends Location, Pick<PackageInstallation, 'archives'> {
  /** What the masters must have before the specs are applied. */
  readonly shipments: readonly Shipment[];
}

interface Destination extends Location {
  readonly isCluster: boolean;
  readonly platform: string;
}

/** With `file`, the masters do not have the archive yet. */
type Chosen = SoftwareArchive & { readonly file?: string };

function isInCluster({ uri }: SoftwareArchive): boolean {
  return softwareChecksum(uri) !== undefined;
}

function chooseLocation({ context: { flags }, record }: SoftwareRequest): Location {
  const { softwareDir, softwareUrl, softwareInCluster } = flags;
  if (softwareUrl !== undefined && !/^(https?:\/\/|\/)/.test(softwareUrl))
    throw new TepuiError('USAGE', '--software-url must be an http or https URL, or an absolute path');
  if (softwareInCluster && (softwareDir ?? softwareUrl) !== undefined)
    throw new TepuiError(
      'USAGE',
      '--software-in-cluster goes with neither --software-dir nor --software-url',
    );
  if (softwareInCluster) return {};
  return {
    softwareDir:
      softwareDir === undefined ? record && recordedSoftwareDir(record) : path.resolve(softwareDir),
    softwareUrl: softwareUrl ?? record?.installation.softwareUrl,
  };
}

/** An installation keeps its way until a flag changes it. */
async function chooseDestination(request: SoftwareRequest): Promise<Destination> {
  const { context, operator, needs, record } = request;
  const { flags } = context;
  if (flags.platform !== undefined && !packages.LINUX_MACHINES.has(flags.platform))
    throw new TepuiError(
      'USAGE',
      `--platform must be one of ${[...packages.LINUX_MACHINES.keys()].join(', ')}`,
    );
  const location = chooseLocation(request);
  const former = Object.values(record?.installation.archives ?? {});
  const platform =
    flags.platform ?? former.find((one) => packages.LINUX_MACHINES.has(one.platform ?? ''))?.platform;
  const outside = { ...location, isCluster: false, platform: platform ?? platformName(process) };
  if (operator === undefined || Object.keys(needs.software).length === 0) return outside;
  if ((location.softwareDir ?? location.softwareUrl) !== undefined) return outside;
  const wasInCluster = former.some(isInCluster);
  if (former.length > 0 && !wasInCluster && !flags.softwareInCluster) return outside;
  try {
    const status = await softwareStatus(operator, '');
    return { isCluster: true, platform: platform ?? status.platform };
  } catch (error) {
    if (wasInCluster || !(error instanceof TepuiError && error.code === 'PERMISSION_DENIED')) throw error;
  }
  const refusal = 'the cluster cannot keep software for a principal without upload.write';
  if (flags.softwareInCluster) throw new TepuiError('UNSUPPORTED', refusal);
  context.io.err(`tepui: warning: ${refusal}, so agents must be able to read the archives where they are\n`);
  return outside;
}

async function mastersHave(operator: Operator, { uri }: SoftwareArchive): Promise<boolean> {
  const sha256 = softwareChecksum(uri);
  return sha256 !== undefined && (await softwareStatus(operator, sha256)).holders.length > 0;
}

async function findShared(
  operator: Operator,
  key: string,
  id: string,
  platform: string,
): Promise<SoftwareArchive | undefined> {
  const { principal } = await operator.invoke(authService.methods.whoAmI, {});
  for (const archive of packages.reusableArchives(await allServices(operator), principal, key, {
    id,
    platform,
  }))
    if (await mastersHave(operator, archive)) return archive;
  return undefined;
}

function forMasters(key: string, local: SoftwareArchive): Chosen {
  const [, file, extension, sha256] = /^(.*(\.tar(?:\.\w+)?|\.tgz|\.zip))#sha256=(\w+)$/s.exec(local.uri)!;
  return { ...local, uri: softwareUri(key + extension!, sha256!), file: file! };
}

async function namedArchive(
  { operator, record }: SoftwareRequest,
  { isCluster }: Destination,
  key: string,
  software: PackageSoftware,
  named: string,
): Promise<Chosen> {
  const archive = await packages.givenArchive(software, named);
  if (isInCluster(archive) && !(await mastersHave(operator!, archive)))
    throw new TepuiError(
      'SOFTWARE_MISSING',
      `no master has the archive ${named}; give its file with --archive ${key}=FILE`,
    );
  // With its checksum, it names a place that agents read.
  const chosen = isCluster && archive.uri !== named ? forMasters(key, archive) : archive;
  const kept = record?.installation.archives[key];
  return kept?.uri === chosen.uri ? { ...kept, ...chosen } : chosen;
}

/** The installation's archive, unless a download must take its place. Throws if no download would have the same content. */
async function keptArchive(
  { context: { flags }, operator, record }: SoftwareRequest,
  destination: Destination,
  key: string,
  software: PackageSoftware,
): Promise<Chosen | undefined> {
  const { archives, softwareDir, softwareUrl } = record?.installation ?? {};
  const kept = archives?.[key];
  if (kept?.id !== packages.softwareId(software)) return undefined;
  const platform = packages.softwarePlatform(software, destination.platform);
  if (flags.platform !== undefined && platform !== packages.ANY_PLATFORM && platform !== kept.platform)
    return undefined;
  if (!destination.isCluster)
    return softwareDir === destination.softwareDir && softwareUrl === destination.softwareUrl
      ? kept
      : undefined;
  if (isInCluster(kept) ? await mastersHave(operator!, kept) : !flags.softwareInCluster) return kept;
  // The record of another principal must not choose a file of this host.
  const local = record!.author === null ? await packages.findLocalCopy(kept, softwareDir) : undefined;
  if (local !== undefined) return forMasters(key, local);
  if (kept.platform !== undefined || kept.uri.includes(`/${key}-${kept.id}-`)) return undefined;
  throw new TepuiError(
    'SOFTWARE_MISSING',
    `the masters lack the software ${key}, which was given as an archive. Add --archive ${key}=FILE`,
  );
}

async function downloadedArchive(
  request: SoftwareRequest,
  destination: Destination,
  key: string,
  software: PackageSoftware,
  tools: packages.DownloadTools,
): Promise<Chosen> {
  const { context, operator, record, found, given } = request;
  const { isCluster, softwareDir: directory, softwareUrl: url } = destination;
  const [id, platform] = [
    packages.softwareId(software),
    packages.softwarePlatform(software, destination.platform),
  ];
  const shared = isCluster ? await findShared(operator!, key, id, platform) : undefined;
  if (shared !== undefined) return shared;
  if (record?.author) checkDownload(record.author, found, given, key, id);
  const { env } = context.io;
  const isOwnPlatform = platform === packages.ANY_PLATFORM || platform === platformName(process);
  const archive = await packages.resolveArchive(key, software, {
    directory,
    url,
    env,
    tools,
    platform: isOwnPlatform ? undefined : platform,
    buildDriver: async (jars: string) => (await driverJar(jars, env)).jar,
    report: report.bind(null, context),
  });
  if (isCluster) return forMasters(key, { ...archive, platform });
  return isOwnPlatform ? archive : { ...archive, platform };
}

/** Downloads what is missing, and changes nothing in the cluster. */
export async function planSoftware(request: SoftwareRequest): Promise<SoftwarePlan> {
  const { context, needs } = request;
  const named = packages.parseKeyValues(
    '--archive',
    context.flags.archive ?? [],
    Object.keys(needs.software),
  );
  const destination = await chooseDestination(request);
  const tools = new packages.DownloadTools(context.io.env, report.bind(null, context));
  const archives: Record<string, SoftwareArchive> = {};
  const shipments: Shipment[] = [];
  try {
    for (const [key, software] of Object.entries(needs.software)) {
      const { file, ...archive } =
        named[key] === undefined
          ? ((await keptArchive(request, destination, key, software)) ??
            (await downloadedArchive(request, destination, key, software, tools)))
          : await namedArchive(request, destination, key, software, named[key]);
      archives[key] = archive;
      const sha256 = softwareChecksum(archive.uri);
      if (sha256 !== undefined) shipments.push({ key, sha256, ...(file !== undefined && { file }) });
    }
  } finally {
    await tools.close();
  }
  return { archives, softwareDir: destination.softwareDir, softwareUrl: destination.softwareUrl, shipments };
}
