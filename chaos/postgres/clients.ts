// A Compose project with psql on each host, so that writers use the names, routes and secrets of a real application.
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { create } from 'tar';
import { stringify } from 'yaml';
import { pushImage } from '../host-loss/image.js';
import type { Site } from '../hosts/site.js';
import type { Psql } from './writer.js';

/** Where Debian's postgresql-client has its programs, by version. */
const VERSIONS = '/usr/lib/postgresql';

/** It needs the cluster's registry. */
export async function deployClients(site: Site, passwordSecret: string): Promise<void> {
  const image = await pushImage(site, 'psql', writePsqlLayer);
  const services = site.hosts.map(
    ({ name }) =>
      [
        `on-${name}`,
        {
          image,
          command: ['/sleep', 'infinity'],
          stop_grace_period: '1s',
          environment: { PSQL_CLIENT: name },
          secrets: ['password'],
          deploy: { placement: { constraints: [`node.hostname == ${name}`] } },
        },
      ] as const,
  );
  const secrets = { password: { external: true, name: passwordSecret } };
  const file = path.join(site.dir, 'compose.yaml');
  writeFileSync(file, stringify({ name: 'clients', services: Object.fromEntries(services), secrets }));
  await site.tepui('apply', '--file', file);
}

/** Enters the host's client without a master or an agent. Null if that container does not run. */
export function psqlOn(host: string, server: string): Psql | null {
  const pid = readdirSync('/proc').find(
    (one) =>
      readOfProcess(one, 'comm') === 'sleep\n' &&
      readOfProcess(one, 'environ').includes(`PSQL_CLIENT=${host}\0`),
  );
  if (pid === undefined) return null;
  return {
    program: 'nsenter',
    args: ['--target', pid, '--net', '--mount', '--pid', '/psql', '-XAtw', '--set=ON_ERROR_STOP=1'],
    env: {
      PATH: process.env['PATH'],
      PGHOST: server,
      PGUSER: 'postgres',
      PGPASSWORD: readOfProcess(pid, 'root/run/secrets/password'),
      PGCONNECT_TIMEOUT: '5',
    },
  };
}

function readOfProcess(pid: string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    // It has exited, or is no process.
    return '';
  }
}

async function writePsqlLayer(file: string): Promise<void> {
  const root = `${file}.files`;
  const copy = (from: string, to: string) => cpSync(from, path.join(root, to), { dereference: true });
  for (const program of [path.join(VERSIONS, readdirSync(VERSIONS)[0]!, 'bin/psql'), '/bin/sleep']) {
    copy(program, path.basename(program));
    for (const [library] of execFileSync('ldd', [program], { encoding: 'utf8' }).matchAll(/\/\S+/g))
      copy(library, library);
  }
  await create({ cwd: root, file, portable: true }, ['.']);
  rmSync(root, { recursive: true });
}
