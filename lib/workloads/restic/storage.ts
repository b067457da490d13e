// The kinds of storage, and how restic gets the credentials of each.
import { X509Certificate } from 'node:crypto';
import { TepuiError } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';

const LONGEST = { location: 1_024, credential: 64 * 1_024 } as const;
const SSH_TARGET = String.raw`(?<user>\w[\w.-]*)@(?<host>\w[\w.-]*|\[[\da-fA-F:]+\])`;
const SFTP_FORMS = [
  new RegExp(String.raw`^sftp://${SSH_TARGET}(?::(?<port>\d{1,5}))?/.`),
  new RegExp(`^sftp:${SSH_TARGET}:.`),
];
const S3_FORM = /^s3:(?:https?:\/\/)?[\w[][\w.:[\]-]*\/[^/?#]{3}[^?#]*$/;

export interface SshTarget {
  readonly user: string;
  readonly host: string;
  readonly port: string;
}

/** Returns the user, host and port of an SFTP location, or undefined for other locations. */
export function sshTarget(location: string): SshTarget | undefined {
  const found = SFTP_FORMS.map((form) => form.exec(location)?.groups).find(Boolean);
  return (
    found && {
      user: found['user']!,
      host: found['host']!.replaceAll(/[[\]]/g, ''),
      port: found['port'] ?? '22',
    }
  );
}

/** Throws INVALID_ARGUMENT if the storage's location is malformed, or its credentials are missing or invalid. */
export function checkStorage(storage: api.BackupStorage): void {
  const fault = storageFault(storage);
  if (fault !== null) throw new TepuiError('INVALID_ARGUMENT', fault);
}

function storageFault({ location, ...credentials }: api.BackupStorage): string | null {
  if (location.length > LONGEST.location || /\p{Cc}/u.test(location))
    return `the repository's address must be one line of at most ${LONGEST.location} characters`;
  if (Object.values(credentials).some((one) => one.length > LONGEST.credential || one.includes('\0')))
    return `each key or certificate of the repository must be text of at most ${LONGEST.credential} bytes`;
  if (location.startsWith('/')) return null;
  if (sshTarget(location) !== undefined) {
    if (!credentials.ssh_key.includes('PRIVATE KEY'))
      return 'an SFTP repository needs a private key without a passphrase: give its file with --ssh-key';
    return credentials.known_hosts.trim() === ''
      ? "an SFTP repository needs the server's public key: log in there once with ssh, or give the output of ssh-keyscan with --known-hosts"
      : null;
  }
  if (!S3_FORM.test(location))
    return 'write the repository as s3:https://HOST/BUCKET/PATH, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT/PATH, or an absolute path that every host has mounted';
  // Without keys, restic would ask the cloud's metadata service, whose credentials every task can read too.
  if (credentials.s3_key_id === '' || credentials.s3_secret_key === '')
    return 'an S3 repository needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY: set them in the environment, or in the file of --env-file';
  try {
    if (credentials.ca !== '') void new X509Certificate(credentials.ca);
    return null;
  } catch {
    return '--repository-ca must name a certificate in PEM';
  }
}

/** Returns restic's arguments and variables for a storage. `fileWith` writes a private file, and returns its path. */
export function storageOptions(
  storage: api.BackupStorage,
  fileWith: (name: string, text: string) => string,
): { args: string[]; env: Record<string, string>; sshLog?: string } {
  const target = sshTarget(storage.location);
  if (target === undefined)
    return {
      args: storage.ca === '' ? [] : ['--cacert', fileWith('ca.pem', storage.ca)],
      env: {
        AWS_ACCESS_KEY_ID: storage.s3_key_id,
        AWS_SECRET_ACCESS_KEY: storage.s3_secret_key,
        AWS_DEFAULT_REGION: storage.s3_region,
      },
    };
  const config = [
    `IdentityFile "${fileWith('key', `${storage.ssh_key.trim()}\n`)}"`,
    `UserKnownHostsFile "${fileWith('known_hosts', storage.known_hosts)}"`,
    'GlobalKnownHostsFile /dev/null',
    'StrictHostKeyChecking yes',
    'IdentitiesOnly yes',
    'BatchMode yes',
    'ConnectTimeout 20',
    'ServerAliveInterval 20',
  ];
  // Let ssh log to a file. Only ssh knows why a connection failed, and restic may exit before it passes that on.
  const sshLog = fileWith('ssh.log', '');
  const command = `ssh -E '${sshLog}' -F '${fileWith('config', config.join('\n'))}' -p ${target.port} -l ${target.user} ${target.host} -s sftp`;
  return { args: ['--option', `sftp.command=${command}`], env: {}, sshLog };
}
