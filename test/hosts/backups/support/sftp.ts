import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import type { api } from '../../../../lib/protocol/wire/index.js';
import { debianPackages, unpackedDebianPackages } from '../../../support/debian-packages.js';

/** Serves SFTP on loopback, by starting OpenSSH's server for each connection as inetd would. */
export async function startSftp(
  directory: string,
): Promise<{ storage: Partial<api.BackupStorage>; stop(): void }> {
  debianPackages('libwrap0');
  const sshd = path.join(unpackedDebianPackages('openssh-server'), 'usr/sbin/sshd');
  const file = (name: string): string => path.join(directory, name);
  for (const key of ['host', 'client'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file(key)]);
  fs.writeFileSync(
    file('config'),
    `HostKey ${file('host')}\nAuthorizedKeysFile ${file('client.pub')}\nStrictModes no\nPasswordAuthentication no\nSubsystem sftp internal-sftp\n`,
  );
  fs.writeFileSync(
    file('passwd'),
    `root:*:0:0::${directory}:/bin/sh\nsshd:*:65534:65534::/run/sshd:/bin/false\n`,
  );
  // Supply the user and the directory that sshd needs, which only its installation would create.
  const script =
    'mount --bind passwd /etc/passwd; mount -t tmpfs -o mode=755 run /run; mkdir /run/sshd; exec "$0" -i -f config';
  const server = net.createServer({ pauseOnConnect: true }, (socket) => {
    spawn('unshare', ['--mount', 'sh', '-ec', script, sshd], {
      cwd: directory,
      stdio: [socket, socket, 'ignore'],
    });
    socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as net.AddressInfo;
  return {
    storage: {
      location: `sftp://root@127.0.0.1:${port}/${file('backups')}`,
      ssh_key: fs.readFileSync(file('client'), 'utf8'),
      known_hosts: `[127.0.0.1]:${port} ${fs.readFileSync(file('host.pub'), 'utf8')}`,
    },
    stop: () => void server.close(),
  };
}
