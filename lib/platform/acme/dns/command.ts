// Runs the command that creates and removes a zone's TXT records.
import { fileURLToPath } from 'node:url';
import type { TxtRecord } from '../../orchestrator/acme/index.js';
import type { SecretStore } from '../../../cluster/master/secrets/index.js';
import { ToolError, runTool } from '../../../base/tools/index.js';

const OUTPUT_BYTES = 1 << 20;
const SHOWN_CHARACTERS = 300;

/** How a zone's TXT records are changed, as stored in the zone's secret. Either `command` or `rfc2136` is empty. */
export interface DnsProvider {
  readonly command: string;
  readonly rfc2136: string;
  readonly secret: string;
}

/**
 * Returns the name of the secret that stores a zone's `DnsProvider`. Users cannot give a secret such a name, so the
 * permission `secret.write` cannot change what a master runs.
 */
export function zoneSecret(zone: string): string {
  return `@acme/zones/${zone}`;
}

export async function readProvider(secrets: SecretStore, zone: string): Promise<DnsProvider> {
  return JSON.parse((await secrets.valueOf(zoneSecret(zone))).toString()) as DnsProvider;
}

/**
 * Runs the zone's command, with the arguments of lego's `exec` provider. Resolves with null, or with a failure message
 * without the secret.
 */
export async function runDnsCommand(
  { command, rfc2136, secret }: DnsProvider,
  action: 'present' | 'cleanup',
  { zone, name, value }: Pick<TxtRecord, 'zone' | 'name' | 'value'>,
  limits: { readonly timeoutMs: number; readonly signal?: AbortSignal },
): Promise<string | null> {
  const [file, ...args] =
    command === ''
      ? [process.execPath, fileURLToPath(new URL('./rfc2136-main.js', import.meta.url)), rfc2136]
      : ['/bin/sh', '-c', command, 'sh'];
  const env = {
    HOME: process.env['HOME'],
    ACME_ACTION: action,
    ACME_NAME: `${name}.`,
    ACME_VALUE: value,
    ACME_ZONE: zone,
    PROVIDER_TOKEN: secret,
  };
  try {
    const call = { ...limits, env, cleanEnv: true, name: 'dns-command', maxOutputBytes: OUTPUT_BYTES };
    await runTool(file, [...args, action, env.ACME_NAME, value], call);
    return null;
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    if (error.code === 'ENOBUFS') return `printed more than ${OUTPUT_BYTES} bytes`;
    const how =
      error.code === 'ETIMEDOUT'
        ? `did not finish in ${limits.timeoutMs / 1000} s`
        : `exited with ${error.code}`;
    const output = redact(`${error.stdout} ${error.stderr}`, secret)
      .replaceAll(/[\s\p{C}]+/gu, ' ')
      .trim();
    return output === '' ? how : `${how}: ${output.slice(-SHOWN_CHARACTERS)}`;
  }
}

/**
 * Masks the secret in a command's output. It also masks the secret's parts, and their URL and base64 encodings, which a
 * program may print.
 */
function redact(output: string, secret: string): string {
  if (secret === '') return output;
  const parts = new Set([secret, ...(secret.match(/[^\s"'=:;,]{6,}/g) ?? [])]);
  return [...parts]
    .flatMap((part) => [part, encodeURIComponent(part), Buffer.from(part).toString('base64')])
    .sort((a, b) => b.length - a.length)
    .reduce((text, part) => text.replaceAll(part, '***'), output);
}
