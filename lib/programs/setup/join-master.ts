import { readFileSync, statSync } from 'node:fs';
import { parseDocument } from 'yaml';
import { TepuiError } from '../../base/primitives/index.js';
import type { CliIo } from '../../interfaces/cli/index.js';
import { KeyFile, parseKeySet, replaceFile } from '../../cluster/pki/index.js';
import {
  checkReachable,
  issueMasterCertificate,
  keysDirOf,
  keepDirectoriesSearchable,
} from '../node/index.js';
import { masterSchema, type MasterConfig } from '../node/config/index.js';
import { callJoin, contactOf, finishJoin, type Contact, type Joined, type JoinFlags } from './join-call.js';
import {
  checked,
  earlierConfig,
  layoutOf,
  withAssignments,
  withSections,
  writeConfig,
  type SetupLayout,
} from './layout.js';
import { masterSettings, type MasterSetupFlags } from './master-settings.js';
import { isRunning } from './start.js';

/** `join.token` is good for an hour. */
const STALE_MS = 50 * 60_000;
const REFRESH_TIMEOUT_MS = 5_000;

type Flags = JoinFlags & MasterSetupFlags & { readonly maxMasters?: number };

/** `tepui join master`. */
export async function joinMaster(flags: Flags, io: CliIo): Promise<void> {
  await finishJoin(await setUpMaster(flags, contactOf('master', flags), io), flags, io);
}

/** Throws TOO_LARGE if the cluster has `maxMasters` others. */
export async function setUpMaster(flags: Flags, contact: Contact, io: CliIo): Promise<Joined> {
  const layout = layoutOf('master', flags, io.env);
  const earlier = earlierConfig(masterSchema, layout, io);
  const config = earlier ?? (await create(flags, layout, contact, io));
  const setUp = { role: 'master', configFile: layout.configFile, dataDir: config.dataDir } as const;
  const changed =
    earlier === null || (!(await isRunning(setUp)) && (await refresh(earlier, layout, contact)));
  return { ...setUp, id: config.id, changed };
}

async function create(flags: Flags, layout: SetupLayout, contact: Contact, io: CliIo): Promise<MasterConfig> {
  const settings = withAssignments(masterSettings(flags, layout), flags.set);
  const config = checked(masterSchema, settings, io);
  const ownPeer = config.advertise.peer!;
  checkReachable(ownPeer, contact.addresses);
  const { master } = await callJoin(contact, config.id, { max_masters: flags.maxMasters ?? 0 });
  const { keys, member_token: token, peers, dns_clients: clients, dns_allow: allow } = master!;
  keepDirectoriesSearchable();
  await issueMasterCertificate(
    config,
    new KeyFile(keysDirOf(config)).add(parseKeySet(keys, "the cluster's keys")),
  );
  const others = Object.fromEntries(peers.map(({ id, address }) => [id, address]));
  // A master that the cluster knows already needs no invitation: it rejoins as after the loss of its data directory.
  const finding =
    token === ''
      ? { members: { ...others, [config.id]: ownPeer } }
      : { join: { token, masters: Object.values(others) } };
  const inherited = clients === '' ? {} : { dns: { clients, ...(allow.length > 0 && { allow }) } };
  writeConfig(layout, { ...withSections(inherited, settings), ...finding });
  return config;
}

/** Replaces the invitation of a master that was not started in time. Returns whether it did. */
async function refresh(
  { id, join }: MasterConfig,
  { configFile }: SetupLayout,
  contact: Contact,
): Promise<boolean> {
  if (join === undefined || Date.now() - statSync(configFile).mtimeMs < STALE_MS) return false;
  const reply = await callJoin({ ...contact, timeoutMs: REFRESH_TIMEOUT_MS }, id).catch((error: unknown) => {
    // Most likely it joined long ago, and the token has expired since.
    if (!(error instanceof TepuiError)) throw error;
  });
  if (!reply?.master?.member_token) return false;
  const document = parseDocument(readFileSync(configFile, 'utf8'));
  document.setIn(['join', 'token'], reply.master.member_token);
  replaceFile(configFile, document.toString());
  return true;
}
