/** The flags that name a backup repository and its credentials. */
import { spawnSync } from 'node:child_process';
import type { Command } from 'commander';
import { TepuiError } from '../../base/index.js';
import { parseEnvFile, parsePlainText } from '../../documents/index.js';
import { checkStorage, sshTarget } from '../../restic/index.js';
import type { api } from '../../wire/index.js';
import { asUsage, readBytes, type Context } from '../context.js';

export interface StorageFlags {
  readonly repository?: string;
  readonly password?: string;
  readonly envFile?: string;
  readonly sshKey?: string;
  readonly knownHosts?: string;
  readonly repositoryCa?: string;
}

type Io = Pick<Context['io'], 'env' | 'askHidden'>;

export function addStorageFlags(command: Command): Command {
  return command
    .option(
      '--repository <url>',
      's3:https://HOST/BUCKET/PATH, sftp:USER@HOST:PATH, or a path that every host has mounted',
    )
    .option(
      '--password <@file>',
      'the file with the password that encrypts the backups; default: RESTIC_PASSWORD, or a prompt',
    )
    .option(
      '--env-file <file>',
      'for S3: read AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_DEFAULT_REGION from this file instead of the environment',
    )
    .option(
      '--repository-ca <file>',
      "for S3: the certificate of the server's CA, if the hosts do not trust it",
    )
    .option('--ssh-key <file>', 'for SFTP: a private key without a passphrase')
    .option(
      '--known-hosts <file>',
      "for SFTP: the server's public key; default: its lines in your known_hosts",
    );
}

/** Throws USAGE. */
export async function readStorageFlags(
  flags: StorageFlags,
  io: Io,
): Promise<{ storage: api.BackupStorage; password: string }> {
  const location = flags.repository?.trim().replace(/(?<=[^/:])\/+$/, '');
  if (location === undefined) throw new TepuiError('USAGE', 'name the repository with --repository');
  const env = { ...io.env, ...readVariables(flags.envFile, io) };
  const s3 = location.startsWith('s3:') ? env : {};
  const storage: api.BackupStorage = {
    location,
    s3_key_id: s3['AWS_ACCESS_KEY_ID'] ?? '',
    s3_secret_key: s3['AWS_SECRET_ACCESS_KEY'] ?? '',
    s3_region: s3['AWS_DEFAULT_REGION'] ?? s3['AWS_REGION'] ?? '',
    ca: readText('--repository-ca', flags.repositoryCa),
    ssh_key: readText('--ssh-key', flags.sshKey),
    known_hosts: readText('--known-hosts', flags.knownHosts) || ownKnownHosts(location),
  };
  asUsage('--repository', () => checkStorage(storage));
  return { storage, password: await readPassword(flags.password, { ...io, env }) };
}

/** Like restic, it ignores white space around the password in a file. */
async function readPassword(given: string | undefined, { env, askHidden }: Io): Promise<string> {
  if (given?.startsWith('@') === false)
    throw new TepuiError(
      'USAGE',
      '--password: write @FILE, since other users of this host can see arguments',
    );
  let password = given === undefined ? env['RESTIC_PASSWORD'] : readText('--password', given).trim();
  if (password === undefined && askHidden !== undefined) {
    password = String(await askHidden('Password of the backups: '));
    if (password !== String(await askHidden('Again: ')))
      throw new TepuiError('USAGE', 'the two passwords differ');
  }
  if (!password || /\p{Cc}/u.test(password))
    throw new TepuiError('USAGE', 'the backups need a password of one line; give it with --password @FILE');
  return password;
}

function readText(flag: string, given: string | undefined): string {
  if (given === undefined) return '';
  const file = given.replace(/^@/, '');
  return parsePlainText(file, readBytes(flag, file), { code: 'USAGE', noun: 'value' }).replaceAll(
    /\r\n?/g,
    '\n',
  );
}

function readVariables(file: string | undefined, { env }: Io): Record<string, string> {
  const { values, problems } = parseEnvFile(readText('--env-file', file), {
    raw: false,
    known: new Map(),
    inherited: (name) => env[name],
  });
  if (problems[0] !== undefined)
    throw new TepuiError('USAGE', `${file}: line ${problems[0].line}: ${problems[0].text}`);
  return Object.fromEntries(values);
}

function ownKnownHosts(location: string): string {
  const target = sshTarget(location);
  if (target === undefined) return '';
  const host = target.port === '22' ? target.host : `[${target.host}]:${target.port}`;
  const found = spawnSync('ssh-keygen', ['-F', host], { encoding: 'utf8' });
  return found.status === 0 ? found.stdout : '';
}
