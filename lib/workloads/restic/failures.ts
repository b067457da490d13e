// Turns restic's failures into errors. Before 0.17 restic exits with 1 for all, so the cause is read from its output.
import { TepuiError } from '../../base/primitives/index.js';
import { namesDeadLock } from './locks.js';

const LONGEST_QUOTE = 300;

// The first match wins.
// prettier-ignore
const CAUSES = [
  ['password', /wrong password or no key found/, 'the password does not open the repository', 'Give `tepui backups configure` the password that the repository was created with'],
  ['locked', /repository is already locked/, 'another process has locked the repository', 'Tepui removes the lock 30 minutes after that process has ended'],
  ['damaged', /repository contains errors|ciphertext verification failed|not found in (?:index|repository)/, 'the repository is damaged', 'See docs/guides/backups.md#when-a-backup-fails'],
  ['full', /no space left|quota|storage.?full|minimum free d|insufficient storage|cap exceeded/i, "the repository or this host's disk is full", 'Free some space, or keep fewer backups'],
  ['no-ssh', /"ssh": executable file not found/, 'ssh is not installed', 'Install the OpenSSH client on every host'],
  ['host-key', /Host key verification failed/, 'the SFTP server has an unknown host key', 'Give its present key with --known-hosts'],
  ['certificate', /x509: /, "the server's certificate is not trusted", 'Give the certificate of its CA with --repository-ca'],
  ['denied', /permission denied|access denied|forbidden|read-only file system|signature|access key/i, 'the storage refuses access', 'Check the credentials and permissions; see docs/guides/backups.md#storage'],
  ['unreachable', /dial tcp|connection (?:refused|reset|lost|closed)|timed out|timeout|no route to host|resolve hostname|unable to start the sftp/i, 'the repository cannot be reached', 'Check its address, its server and the firewall'],
  ['missing', /(?:config file|repository|bucket).*(?:does not exist|no such file)/, 'the repository does not exist', 'Check its address; a path must be on storage that every host has mounted'],
  ['empty', /snapshot is empty/, 'there are no files to save', 'Nothing needs to be done'],
] as const;

export type ResticCause = (typeof CAUSES)[number][0] | 'other';

/** Returns a BACKUP_FAILED error with the cause, the remedy, and the line of `stderr` that shows the cause. */
export function resticFailure(command: string, stderr: string): TepuiError {
  const lines = stderr.split('\n').filter((line) => line.trim() !== '');
  // Match the lines without their paths and URLs, which may contain any word.
  const withoutPaths = lines.map((line) => line.replaceAll(/[^\s"]*\/[^\s"]*/g, ''));
  for (const [cause, pattern, what, remedy] of CAUSES) {
    const line = lines[withoutPaths.findLastIndex((one) => pattern.test(one))];
    if (line === undefined) continue;
    const fields = { cause, ...(cause === 'locked' && { isDead: namesDeadLock(stderr) }) };
    return new TepuiError('BACKUP_FAILED', `${what} (${quote(line)}). ${remedy}`, { fields });
  }
  const line = lines.findLast((one) => one.includes('Fatal')) ?? lines.at(-1) ?? 'it printed nothing';
  return new TepuiError(
    'BACKUP_FAILED',
    `restic ${command} failed (${quote(line)}). Check the storage's free space and its server's log`,
  );
}

export function resticCause(error: unknown): ResticCause {
  return (
    (error instanceof TepuiError ? (error.fields['cause'] as ResticCause | undefined) : undefined) ?? 'other'
  );
}

export function isDeadLock(error: unknown): boolean {
  return error instanceof TepuiError && error.fields['isDead'] === true;
}

/** Shortens a line of restic's output for an error. It unwraps the JSON in which later releases print errors. */
function quote(line: string): string {
  const message = /"message":"((?:[^"\\]|\\[^n])*)/.exec(line)?.[1] ?? line;
  return message
    .replace(/^Fatal: /, '')
    .replaceAll(/\p{Cc}/gu, ' ')
    .trim()
    .slice(0, LONGEST_QUOTE);
}
