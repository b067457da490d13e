// A Compose project with psql on each host, so that writers use the names, routes and secrets of a real application.
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { pushImage } from '../host-loss/image.js';
import type { Site } from '../hosts/site.js';
import { PROGRAMS_DIR, writePostgresLayer, type Software } from './software.js';
import type { Psql } from './writer.js';

export const PSQL: readonly string[] = ['psql', '-XAtw', '--set=ON_ERROR_STOP=1'];

/** Applies a Compose project, whose secret `password` is that of the package. All these projects share a network. */
export async function applyProject(site: Site, name: string, project: object): Promise<void> {
  const secrets = { password: { external: true, name: 'packages/postgres/password' } };
  const file = path.join(site.dir, `compose.${name}.yaml`);
  writeFileSync(file, stringify({ name, ...project, secrets, networks: { default: { name: 'databases' } } }));
  await site.tepui('apply', '--file', file);
}

/** It needs the cluster's registry and the package. Each client first runs `script`. */
export async function deployClients(site: Site, software: Software, script: string = ''): Promise<void> {
  const image = await pushImage(site, 'psql', (file) => writePostgresLayer(software, file));
  const services = site.hosts.map(
    ({ name }) =>
      [
        `on-${name}`,
        {
          image,
          command: ['/bin/sh', '-c', `${script}\nPSQL_CLIENT=${name} exec sleep infinity`],
          stop_grace_period: '1s',
          secrets: ['password'],
          deploy: { placement: { constraints: [`node.hostname == ${name}`] } },
        },
      ] as const,
  );
  await applyProject(site, 'clients', { services: Object.fromEntries(services) });
}

/** Enters the host's client without a master or an agent. Null if that container does not run. */
export function clientOn(host: string, server: string, [program, ...args]: readonly string[]): Psql | null {
  const pid = readdirSync('/proc').find(
    (one) =>
      readOfProcess(one, 'comm') === 'sleep\n' &&
      readOfProcess(one, 'environ').includes(`PSQL_CLIENT=${host}\0`),
  );
  if (pid === undefined) return null;
  // A shutdown stops all processes for a moment. If nsenter were the parent, it would stop too, and the host could never exit.
  const parent = ['--no-fork', '/bin/sh', '-c', '"$@"; exit', 'sh'];
  return {
    program: 'nsenter',
    args: ['--target', pid, '--net', '--mount', '--pid', ...parent, `${PROGRAMS_DIR}/${program}`, ...args],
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
