import { newToken } from '../../protocol/auth/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import {
  joinCommand,
  read,
  checkContextName,
  readContexts,
  writeContexts,
  type CliIo,
  type SavedContext,
} from '../../interfaces/cli/index.js';
import { chooseNetwork } from '../dev/index.js';
import {
  CertificateAuthority,
  JOIN_TTL_MS,
  KeyFile,
  currentKey,
  importableKeys,
  newAuthority,
  newJoinToken,
  newSecretsKey,
  parseKeySet,
  type JoinRole,
  type KeySet,
  type NewJoinToken,
} from '../../cluster/pki/index.js';
import { listenOf, masterSchema, type MasterConfig } from '../node/config/index.js';
import {
  issueMasterCertificate,
  keysDirOf,
  dataIn,
  forgetPeers,
  keepDirectoriesSearchable,
  readFirstTokens,
  writeFirstTokens,
} from '../node/index.js';
import { print } from '../offline/index.js';
import { encryptionNotice, startsEncrypted, type EncryptionFlags } from './encryption.js';
import {
  checked,
  earlierConfig,
  layoutOf,
  withAssignments,
  withSections,
  writeConfig,
  type SetupLayout,
  type ConfigSettings,
} from './layout.js';
import { masterSettings, type MasterSetupFlags } from './master-settings.js';
import { checkRebuildFlags, type RebuildFlags } from './rebuild/flags.js';
import type { BackupInheritance } from './rebuild/from-backup.js';
import { readReport, reportText, type RebuildReport } from './rebuild/report.js';
import { start, startHint, type SetUp } from './start.js';

export interface InitFlags extends MasterSetupFlags, RebuildFlags, EncryptionFlags {
  readonly keys?: string;
  readonly context?: string | false;
  readonly tokenTtl?: number;
  readonly host?: boolean;
}

interface Invitation {
  readonly token: string;
  readonly expiresAtMs: number;
  readonly command: string;
}

/** The output of `init --json`. */
export interface NewCluster {
  readonly changed: boolean;
  readonly id: string;
  readonly config: string;
  readonly dataDir: string;
  readonly keysDir: string;
  readonly masters: readonly string[];
  readonly ca: string;
  readonly fingerprint: string;
  readonly token: string | null;
  readonly context: string | null;
  readonly join: Readonly<Record<JoinRole, Invitation | null>>;
  /** Null unless the cluster was created with encryption. */
  readonly wireguardPort: number | null;
  readonly rebuild?: RebuildReport;
}

/** `tepui init`. A second run changes nothing and prints the same. */
export async function init(flags: InitFlags, io: CliIo): Promise<void> {
  const cluster = await setUpCluster(flags, io);
  const setUp: SetUp = { role: 'master', configFile: cluster.config, dataDir: cluster.dataDir };
  const joins = (['master', 'agent'] as const).map((role) => invitationText(role, cluster.join[role]));
  print(flags, io, cluster, () => [clusterText(cluster), ...joins, startHint(setUp, flags.start)].join('\n'));
  if (flags.start) await start(setUp, io);
}

/** Writes the first master's files, unless an earlier run has. */
export async function setUpCluster(flags: InitFlags, io: CliIo): Promise<NewCluster> {
  if (typeof flags.context === 'string') checkContextName(flags.context);
  checkRebuildFlags(flags);
  const layout = layoutOf('master', flags, io.env);
  const earlier = earlierConfig(masterSchema, layout, io);
  const config =
    earlier ?? (await (flags.fromBackup === undefined ? create : createFromBackup)(flags, layout, io));
  const rebuild = flags.fromBackup === undefined ? undefined : rebuildReport(flags, layout, config);
  const authority = new CertificateAuthority(new KeyFile(keysDirOf(config)).read());
  const tokens = readFirstTokens(keysDirOf(config));
  const listen = listenOf(config);
  const masters = [config.advertise.grpc ?? listen.grpc];
  const servers = [config.advertise.zookeeper ?? listen.zookeeper ?? []].flat();
  const context =
    tokens === null
      ? null
      : remember(
          {
            masters,
            servers,
            ca: authority.bundle,
            hostCaFile: config.tls?.ca,
            token: tokens.admin,
            learnsMasters: true,
          },
          flags,
          io,
        );
  const joining = (role: JoinRole) => {
    const first = tokens?.[role];
    if (first === undefined || first.expiresMs <= Date.now()) return null;
    return {
      token: first.token,
      expiresAtMs: first.expiresMs,
      command: joinCommand(role, first.token, masters),
    };
  };
  return {
    changed: earlier === null,
    id: config.id,
    config: layout.configFile,
    dataDir: config.dataDir,
    keysDir: keysDirOf(config),
    masters,
    ca: config.tls!.ca,
    fingerprint: authority.fingerprint,
    token: tokens?.admin ?? null,
    context,
    join: { master: joining('master'), agent: joining('agent') },
    wireguardPort: config.network?.startEncrypted === true ? config.network.port + 1 : null,
    ...(rebuild && { rebuild }),
  };
}

/** All that `init` prints before the commands that join the cluster. */
export function clusterText(cluster: NewCluster): string {
  const { changed, config, fingerprint, token, context, rebuild } = cluster;
  return [
    changed
      ? `Created a cluster${rebuild ? ' from the backup' : ''}, and wrote ${config}.\n`
      : `${config} exists already, and was left as it is.\n`,
    `  CA fingerprint: ${fingerprint}`,
    ...(token === null ? [] : [`  Admin token:    ${token}`]),
    ...(context === null ? [] : [`  CLI context:    ${context}`]),
    '',
    ...(changed && !rebuild ? [encryptionNotice(cluster.wireguardPort)] : []),
    ...(rebuild ? [reportText(rebuild)] : []),
  ].join('\n');
}

export function invitationText(role: JoinRole | 'host', invitation: Invitation | null): string {
  if (invitation === null) return `To add ${role}s, get a token with \`tepui join-tokens create ${role}\`.\n`;
  const until = new Date(invitation.expiresAtMs).toISOString();
  return `Add ${role}s by running this on each, until ${until}:\n\n  ${invitation.command}\n`;
}

async function createFromBackup(flags: InitFlags, layout: SetupLayout, io: CliIo): Promise<MasterConfig> {
  const { withBackup } = await import('./rebuild/from-backup.js');
  return withBackup(flags, io, (inheritance) => create(flags, layout, io, inheritance));
}

/** Throws CONFIG if an earlier run has made something else than these flags ask for. */
function rebuildReport(
  { takeOver }: InitFlags,
  { configFile }: SetupLayout,
  config: MasterConfig,
): RebuildReport {
  const report = readReport(keysDirOf(config));
  if (report?.rehearsal === (takeOver !== true)) return report;
  throw new TepuiError(
    'CONFIG',
    report?.rehearsal === true
      ? `${configFile} is that of a rehearsal: start its master, and take over with \`tepui backups resume\``
      : `${configFile} belongs to a cluster already: rebuild on an empty host, or choose another --dir`,
  );
}

async function create(
  flags: InitFlags,
  layout: SetupLayout,
  io: CliIo,
  backup?: BackupInheritance,
): Promise<MasterConfig> {
  const admin = newToken();
  const base = masterSettings(flags, layout);
  const own = {
    ...base,
    network: chooseNetwork(flags.portOffset),
    auth: { mode: 'enforce', bootstrapToken: admin.digest },
  };
  const chosen = withAssignments(withSections(own, backup?.settings ?? {}), flags.set);
  const isEncrypted = startsEncrypted(flags, checked(masterSchema, chosen, io));
  const given = isEncrypted ? withSections(chosen, { network: { startEncrypted: true } }) : chosen;
  const settings = { members: { [base.id]: (given['advertise'] as ConfigSettings)['peer'] }, ...given };
  const config = checked(masterSchema, settings, io);
  const file = new KeyFile(keysDirOf(config));
  const exported =
    flags.keys === undefined ? (backup?.keys ?? []) : parseKeySet(read('--keys', flags.keys), flags.keys);
  if (flags.keys === undefined && (await dataIn(config.dataDir)).length > 0) {
    const remedy = `${backup ? 'move it away' : "give that cluster's keys with --keys"}, or choose another --dir`;
    throw new TepuiError('CONFIG', `${config.dataDir} holds the data of a cluster already: ${remedy}`);
  }
  if (backup && file.read().length > 0 && importableKeys(file.read(), exported).length > 0)
    throw new TepuiError(
      'CONFIG',
      `${file.path} has the keys of another cluster: move it away, or choose another --dir`,
    );
  keepDirectoriesSearchable();
  const keys = await completed(file, file.add(importableKeys(file.read(), exported)));
  await issueMasterCertificate(config, keys);
  const first = (role: JoinRole): NewJoinToken => ({
    token: newJoinToken(role, new CertificateAuthority(keys).fingerprint).text,
    description: 'from tepui init',
    expiresMs: Date.now() + (flags.tokenTtl ?? JOIN_TTL_MS[role]),
  });
  writeFirstTokens(keysDirOf(config), { admin: admin.token, master: first('master'), agent: first('agent') });
  forgetPeers(keysDirOf(config));
  await backup?.writeState(config);
  writeConfig(layout, { ...given, members: settings.members });
  return config;
}

/** Both keys exist from the start, so that the first export holds all that a restore needs. */
async function completed(file: KeyFile, keys: KeySet): Promise<KeySet> {
  return file.add([
    currentKey(keys, 'ca') ?? (await newAuthority(keys, Date.now())),
    currentKey(keys, 'secrets') ?? newSecretsKey(keys, Date.now()),
  ]);
}

/** Saves a CLI context, unless one has this token already. Returns its name. Never replaces another cluster's context unasked. */
function remember(context: SavedContext, flags: InitFlags, io: CliIo): string | null {
  if (flags.context === false) return null;
  try {
    const saved = readContexts(io.env);
    const known = [...saved.contexts].find(([, { token }]) => token === context.token)?.[0];
    if (known !== undefined && known === (flags.context ?? known)) return known;
    let name = flags.context ?? 'default';
    for (let n = 2; flags.context === undefined && saved.contexts.has(name); n++) name = `default-${n}`;
    writeContexts(io.env, { current: name, contexts: saved.contexts.set(name, context) });
    return name;
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    io.err(`tepui: warning: ${error.message}\n`);
    return null;
  }
}
