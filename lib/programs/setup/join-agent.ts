import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import path from 'node:path';
import { agentDirectory } from '../../agent/index.js';
import { TepuiError } from '../../base/primitives/index.js';
import type { CliIo } from '../../interfaces/cli/index.js';
import { probeMasters } from '../../client/internal/index.js';
import {
  fingerprintOf,
  makePrivateDirectory,
  loadOrCreatePublicKey,
  writeCertificate,
} from '../../cluster/pki/index.js';
import type { TlsFiles } from '../../protocol/net/index.js';
import type { api } from '../../protocol/wire/index.js';
import { renewAgentCertificate, keepDirectoriesSearchable } from '../node/index.js';
import {
  attributesFlag,
  resourcesFlag,
  agentSchema,
  measureHost,
  reservationFor,
  type AgentConfig,
} from '../node/config/index.js';
import { callJoin, contactOf, finishJoin, type Contact, type Joined, type JoinFlags } from './join-call.js';
import {
  baseSettings,
  checked,
  earlierConfig,
  layoutOf,
  withAssignments,
  withSections,
  writeConfig,
  type SetupLayout,
  type ConfigSettings,
  type SetupFlags,
} from './layout.js';

export interface AgentSetupFlags extends SetupFlags {
  readonly hostname?: string;
  readonly resources?: string;
  readonly attributes?: string;
  readonly wireguardGo?: boolean;
}

const PROBE_MS = 5_000;
/** Limits hold, and a task without a CPU limit may use idle CPUs, as under Docker and Kubernetes. */
const ROOT_ISOLATION = { enforce: true, cpuQuota: false };

/** `tepui join agent`. */
export async function joinAgent(flags: JoinFlags & AgentSetupFlags, io: CliIo): Promise<void> {
  await finishJoin(await setUpAgent(flags, contactOf('agent', flags), io), flags, io);
}

/** Throws USAGE. */
export function agentSettings(
  flags: AgentSetupFlags,
  layout: SetupLayout,
  masters: readonly string[],
): ConfigSettings {
  const settings = withAssignments(
    {
      ...baseSettings(flags, layout),
      masters,
      hostname: flags.hostname,
      resources: flags.resources === undefined ? undefined : resourcesFlag(flags.resources),
      attributes: flags.attributes === undefined ? undefined : attributesFlag(flags.attributes),
      systemReserved: reservationFor(measureHost(layout.dataDir)),
      eviction: { enabled: true },
      network: { openFirewall: true, ...(flags.wireguardGo === true && { wireguardGo: true }) },
    },
    flags.set,
  );
  // A `--set` of the whole section keeps the keys that it does not name.
  return process.getuid?.() === 0 ? withSections({ isolation: ROOT_ISOLATION }, settings) : settings;
}

/** A second run uses the token only if the cluster no longer accepts the agent's certificate. */
export async function setUpAgent(flags: AgentSetupFlags, contact: Contact, io: CliIo): Promise<Joined> {
  const layout = layoutOf('agent', flags, io.env);
  const earlier = earlierConfig(agentSchema, layout, io);
  const settings = agentSettings(flags, layout, contact.addresses);
  const config = earlier ?? checked(agentSchema, settings, io);
  const changed = earlier === null || !(await isAccepted(earlier.tls!, contact));
  if (changed) {
    const trust = (await enrol(config, contact)).trust!;
    // A valid token lets a removed agent back in.
    rmSync(agentDirectory(config.dataDir).removalMark, { force: true });
    if (earlier === null)
      writeConfig(layout, { ...settings, masters: await chooseMasters(config.masters, trust) });
  }
  return { role: 'agent', configFile: layout.configFile, dataDir: config.dataDir, id: config.id, changed };
}

/** Masters know an agent by the address that it connects from, so the agent avoids NAT if it can. */
async function chooseMasters(given: readonly string[], { masters, ca }: api.ClusterTrust): Promise<string[]> {
  const all = [...new Set([...given, ...masters])];
  if (given.every((address) => masters.includes(address))) return all;
  const probes = await probeMasters(all, ca);
  if (!probes.some(({ kind }) => kind === 'direct')) return all;
  return probes.filter(({ kind }) => kind !== 'translated').map(({ address }) => address);
}

/** While no master answers, a certificate of the token's CA counts as accepted. */
async function isAccepted(files: TlsFiles, { addresses, token, timeoutMs }: Contact): Promise<boolean> {
  try {
    await renewAgentCertificate(files, addresses, Math.min(timeoutMs, PROBE_MS));
    return true;
  } catch (error) {
    if (!(error instanceof TepuiError) || error.code === 'STORAGE') throw error;
    if (error.code === 'UNAUTHENTICATED' || error.code === 'TLS') return false;
    return trustsCa(files, token);
  }
}

export function trustsCa(files: TlsFiles, token: Contact['token']): boolean {
  const trusted = readFileSync(files.ca, 'utf8').split(/^(?=-----BEGIN )/m);
  return trusted.some((pem) => fingerprintOf(new X509Certificate(pem).raw) === token.fingerprint);
}

/** The key is on disk before the call, so that a second run after a lost answer asks for the same one. */
async function enrol({ id, tls }: AgentConfig, contact: Contact): Promise<api.IssuedCertificate> {
  const files = tls!;
  const hadKey = existsSync(files.key);
  keepDirectoriesSearchable();
  makePrivateDirectory(path.dirname(files.key));
  const ask = () =>
    callJoin(contact, id, {
      as_agent: true,
      public_key: loadOrCreatePublicKey(files.key).export({ type: 'spki', format: 'der' }),
    });
  const { agent } = await ask().catch((error: unknown) => {
    if (!hadKey || !(error instanceof TepuiError) || error.code !== 'UNAUTHENTICATED') throw error;
    // That key was revoked.
    rmSync(files.key);
    return ask();
  });
  writeCertificate(files, agent!.certificate, agent!.trust!.ca);
  return agent!;
}
