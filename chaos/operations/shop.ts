// The application's files.
import { stringify } from 'yaml';
import { SERVER_COMMAND } from '../host-loss/image.js';
import { SUBNET } from '../hosts/host.js';
import { DATA_DIR } from '../postgres/software.js';
import { REGISTRY } from './registry.js';

export const SITE_NAME = 'shop.example.com';
export const FLOATING_ADDRESS: string = `${SUBNET}.250`;
export const VOLUME = 'shop/volumes/data';
export const WEB_SECRET = 'shop/api-key';
export const JOB = 'invoices';
/** Tasks write down there that they have run. */
export const LEDGERS = '/srv/ledgers';

export interface Version {
  /** The tag of the web servers' image, which they also name in their answers. */
  readonly release: string;
  readonly volumeMb: number;
  readonly crashes?: true;
}

/**
 * What the web servers and databases reserve, of `HOST_CPUS`. Real hosts have cores beside those that a master and an agent
 * can keep busy. These hosts may have half a core each, of which a task with the default weight would then get 0.2 %.
 */
export const SERVER_CPUS = 6;
export const HOST_CPUS = 48;

const RESERVED = { resources: { reservations: { cpus: String(SERVER_CPUS) } } };
const POSTGRES = { image: `${REGISTRY}/shop:postgres`, secrets: ['password'] };
const DATABASE = {
  ...POSTGRES,
  command: ['/start'],
  deploy: RESERVED,
  stop_signal: 'SIGINT',
  volumes: [`data:${DATA_DIR}`],
};
const SECRETS = { password: { external: true, name: 'packages/postgres/password' } };

export function shopProject({ release, volumeMb, crashes }: Version): string {
  const web = {
    image: `${REGISTRY}/shop:${release}`,
    command: crashes ? [process.execPath, '/missing.js'] : [...SERVER_COMMAND, release],
    deploy: { replicas: 2, ...RESERVED },
    'x-tepui': {
      ports: [{ name: 'http', containerPort: 8080, lb: { hosts: [SITE_NAME], acme: true } }],
      health: { path: '/' },
      secrets: { API_KEY: WEB_SECRET },
      onChange: { secrets: 'restart' },
    },
  };
  const client = {
    ...POSTGRES,
    command: ['/bin/sh', '-c', 'PSQL_CLIENT=host$${TEPUI_HOST_IP##*.} exec sleep infinity'],
    init: true,
    deploy: { mode: 'global' },
  };
  const data = { 'x-tepui': { size: `${volumeMb}M`, copies: 2, failover: 'automatic' } };
  return stringify({
    name: 'shop',
    services: { web, client, db: DATABASE },
    volumes: { data },
    secrets: SECRETS,
  });
}

/** The database alone, for a restored copy of its volume. */
export function stagingProject(name: string, { volumeMb }: Version): string {
  const data = { 'x-tepui': { size: `${volumeMb}M`, backup: false } };
  return stringify({ name, services: { db: DATABASE }, volumes: { data }, secrets: SECRETS });
}

/** A Compose service without limits that runs a script for Node. */
export function hogProject(name: string, host: string, script: string): string {
  const deploy = { placement: { constraints: [`node.hostname == ${host}`] } };
  const hog = {
    image: `${REGISTRY}/shop:web`,
    command: [process.execPath, '-e', script],
    init: true,
    restart: 'always',
    deploy,
  };
  return stringify({ name, services: { hog } });
}

export const JOB_SPEC: string = stringify({
  kind: 'job',
  name: JOB,
  schedule: '*/15 * * * * *',
  command: `echo $TEPUI_JOB_DUE | tee -a ${LEDGERS}/job`,
});

export const CLIENT_POLICY: string = stringify({
  name: 'clients',
  rules: [
    { actions: ['framework'], roles: ['batch'], users: ['nobody'] },
    { actions: ['tree.read', 'tree.write'], paths: ['/counter'] },
  ],
});
