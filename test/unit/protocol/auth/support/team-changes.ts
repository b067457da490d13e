// One run of each route and command that changes a team's object, in an order in which each finds what it needs.
import assert from 'node:assert/strict';
import { writePackage } from '../../../platform/packages/support.js';
import { eventually } from '../../../../support/eventually.js';
import { TIMEOUT_MS } from '../../../../support/volume-cluster.js';
import { entries } from './other-entries.js';
import type { Actor, TeamCluster } from './team-cluster.js';
import { TASK_USER } from './team.js';

export const ROLE = 'db';

export interface Scene extends Actor {
  readonly cluster: TeamCluster;
  /** The principal that has created the objects. */
  readonly team: Actor;
}

export interface Change {
  readonly covers: readonly string[];
  readonly run: (scene: Scene) => Promise<unknown>;
}

const TASK = { role: ROLE, user: TASK_USER, cpus: 0.01, mem: 32, command: 'exec sleep 600' };
const SERVICE = { ...TASK, drainDelay: 0, update: { stableFor: 0.1 } };
const WEB = { ...SERVICE, name: 'web' };
const JOB = { ...TASK, kind: 'job', name: 'chore', manual: true };
const APP = {
  id: '/group/app',
  role: ROLE,
  user: TASK_USER,
  cmd: TASK.command,
  cpus: 0.01,
  mem: 32,
  instances: 0,
};
const CONTAINER = {
  name: 'main',
  exec: { command: { shell: TASK.command } },
  resources: { cpus: 0.01, mem: 32 },
};
const POD = { id: '/pod', role: ROLE, user: TASK_USER, containers: [CONTAINER] };
const CRON = {
  name: 'chore',
  command: 'true',
  runAsUser: TASK_USER,
  schedule: 'R/2100-01-01T00:00:00Z/P1D',
  disk: 0,
};
const PACKAGE = `
parameters: {word: {default: hello, description: What it says.}}
services:
  - {name: server, cpus: 0.01, mem: 32, command: exec sleep 600, env: {WORD: '\${{ params.word }}'}, drainDelay: 0, update: {stableFor: 0.1}}
commands:
  usage: {description: Speaks, steps: [{exec: server, command: 'true'}]}
`;

export const OBJECTS: readonly object[] = [
  WEB,
  JOB,
  {
    ...SERVICE,
    name: 'store',
    command: 'echo a > data/a; exec sleep 600',
    volumes: [{ path: 'data', size: 10, backup: { dump: 'id' } }],
  },
  { ...SERVICE, name: 'site', instances: 0, ports: [{ name: 'http', lb: { hosts: ['site.test'] } }] },
  { ...SERVICE, name: 'idle', instances: 0, volumes: [{ path: 'data', size: 10 }] },
  { kind: 'volume', name: 'files', role: ROLE, size: 10, awaitImport: true, backup: { dump: 'id' } },
];

type Text = string | ((scene: Scene) => string | Promise<string>);

const textOf = async (text: Text, scene: Scene): Promise<string> =>
  typeof text === 'string' ? text : text(scene);

/** Returns a change that runs a CLI command, which must succeed. `routes` are the API methods that the command calls. */
function command(name: string, rest: Text, ...routes: string[]): Change {
  return {
    covers: [`tepui ${name}`, ...routes],
    run: async (scene) => scene.succeeds(`${name} ${await textOf(rest, scene)}`),
  };
}

/**
 * Returns a change whose command must fail with `error`, since it needs restic, btrfs, a lost agent or a long copy. See
 * test/hosts/backups/team-recoveries.test.ts.
 */
function refused(name: string, rest: string, error: RegExp, ...routes: string[]): Change {
  return {
    covers: [`tepui ${name}`, ...routes],
    run: async ({ tries }) => assert.match((await tries(`${name} ${rest}`)).err, error),
  };
}

/** Returns a change that sends an HTTP request. `:id` in the path is replaced by `id`. */
function request(method: string, path: string, body?: object, id: Text = ''): Change {
  return {
    covers: [`${method} ${path}`],
    run: async (scene) =>
      scene.http(method, `${path.replace(':id', await textOf(id, scene))}?force=true`, body),
  };
}

function after(prepare: (scene: Scene) => Promise<unknown>, { covers, run }: Change): Change {
  return { covers, run: (scene) => prepare(scene).then(() => run(scene)) };
}

function instanceOf(name: string): (scene: Scene) => Promise<string> {
  return async ({ cluster }) => {
    const find = async () => (await cluster.operator.services.get(name)).instances.find(({ ready }) => ready);
    return (await eventually(find, TIMEOUT_MS, `an instance of ${name}`)).id;
  };
}

/** Begins a deployment that waits for its promotion. */
async function beginCanary({ cluster, team }: Scene): Promise<string> {
  const { version } = await cluster.operator.services.get('web');
  const spec = { ...WEB, env: { N: `${version}` }, update: { strategy: 'canary', stableFor: 0.1 } };
  await team.succeeds(`${cluster.applying(spec)} --detach`);
  return (await cluster.operator.services.get('web')).changeId;
}

const storeAgent = async ({ cluster }: Scene): Promise<string> => (await cluster.volumeOf('store')).agentId;
const reservation = async (scene: Scene): Promise<string> =>
  `${await storeAgent(scene)} disk:5 --role ${ROLE}`;
const demo = ({ cluster }: Scene): string => writePackage(cluster.dir, PACKAGE);
const installing = (scene: Scene, name: string): string =>
  `${demo(scene)} --name ${name} --set role=${ROLE} --set user=${TASK_USER}`;
const inTrash = ({ succeeds }: Scene): Promise<unknown> =>
  eventually(async () => /^files\b/m.test((await succeeds('volumes trash')).out), TIMEOUT_MS, 'the trash');

/** All changes, in order. An object that is created under `new/` belongs to its creator, and not to the team. */
export const CHANGES: readonly Change[] = [
  {
    covers: ['tepui apply', 'Orchestrator apply'],
    run: ({ cluster, succeeds }) => succeeds(cluster.applying(...OBJECTS) + ' --detach'),
  },
  command('exec', async (scene) => `${await instanceOf('web')(scene)} -- true`, 'Relay callAgent'),
  command('run', '--like web -- true'),
  command(
    'tasks kill',
    async (scene) => `tepui-orchestrator ${await instanceOf('web')(scene)}`,
    'Operator killTask',
  ),
  command('services scale', 'web 2 --detach', 'Orchestrator scaleService'),
  command('services stop', 'web', 'Orchestrator stopServices'),
  command('services start', 'web', 'Orchestrator startServices'),
  command('services rebalance', 'web --detach', 'Orchestrator rebalanceService'),
  command('routes maintenance', 'site on', 'Routes setMaintenance'),
  command('services restart', 'web', 'Orchestrator restartService'),
  command(
    'services kill',
    async (scene) => `web ${await instanceOf('web')(scene)}`,
    'Orchestrator killInstance',
  ),
  {
    covers: ['DELETE /v2/deployments/:id', 'Orchestrator cancelDeployment'],
    async run(scene) {
      for (const query of ['', '?force=true'])
        await scene.http('DELETE', `/v2/deployments/${await beginCanary(scene)}${query}`);
    },
  },
  after(beginCanary, command('rollout promote', 'web --detach', 'Orchestrator promoteService')),
  command('rollout undo', 'web --to 1', 'Orchestrator undoService'),

  command('jobs run', 'chore', 'Jobs runJob'),
  command('jobs stop', 'chore', 'Jobs stopRuns'),
  command('jobs pause', 'chore', 'Jobs pauseJob'),
  command('jobs resume', 'chore'),
  request('POST', '/scheduler/iso8601', CRON),
  request('PUT', '/scheduler/iso8601', { ...CRON, retries: 5 }),
  request('PUT', '/scheduler/job/chore'),
  request('DELETE', '/scheduler/task/kill/chore'),
  request('PUT', '/scheduler/job/success/chore'),
  request('DELETE', '/scheduler/job/chore'),
  after(
    ({ cluster, team }) => team.succeeds(cluster.applying({ ...JOB, name: 'other' })),
    command('jobs remove', 'other'),
  ),

  request('POST', '/v2/apps', { ...APP, id: '/new/app' }),
  request('POST', '/v2/groups', { id: '/new/group', apps: [{ ...APP, id: 'app' }] }),
  request('POST', '/v2/pods', { ...POD, id: '/new/pod', scaling: { kind: 'fixed', instances: 0 } }),
  after(({ team }) => team.http('POST', '/v2/apps', APP), request('PUT', '/v2/apps/group/app', { mem: 33 })),
  request('PATCH', '/v2/apps/group/app', { mem: 34 }),
  request('PUT', '/v2/apps', [{ id: APP.id, mem: 35 }]),
  request('PATCH', '/v2/apps', [{ id: APP.id, mem: 36 }]),
  request('PUT', '/v2/groups/group', { apps: [{ ...APP, mem: 37 }] }),
  request('PATCH', '/v2/groups/group', {}),
  request('POST', '/v2/apps/group/app/restart'),
  request('DELETE', '/v2/apps/web/tasks/:id', undefined, instanceOf('web')),
  {
    covers: ['POST /v2/tasks/delete'],
    run: async (scene) => scene.http('POST', '/v2/tasks/delete', { ids: [await instanceOf('web')(scene)] }),
  },
  request('DELETE', '/v2/apps/web/tasks'),
  after(
    ({ team }) =>
      team.http('PATCH', '/v2/apps/group/app?force=true', {
        instances: 1,
        constraints: [['hostname', 'IS', 'nowhere']],
      }),
    request('DELETE', '/v2/queue/group/app/delay'),
  ),
  request('DELETE', '/v2/groups/group'),
  request('DELETE', '/v2/apps/web'),
  after(
    ({ team }) => team.http('POST', '/v2/pods', POD),
    request('DELETE', '/v2/pods/pod::instances/:id', undefined, instanceOf('pod')),
  ),
  {
    covers: ['DELETE /v2/pods/pod::instances'],
    run: async (scene) => scene.http('DELETE', '/v2/pods/pod::instances', [await instanceOf('pod')(scene)]),
  },
  request('PUT', '/v2/pods/pod', { ...POD, environment: { N: '1' } }),
  request('DELETE', '/v2/pods/pod'),

  command('volumes create', `new/files --role ${ROLE} --size 10`),
  command(
    'volumes import',
    ({ cluster }) => `files -f ${cluster.content}`,
    ...entries('Volumes', 'startImport writeImport commitImport closeTransfer'),
  ),
  command('volumes import', ({ cluster }) => `idle:0/data -f ${cluster.content}`, 'Volumes placeVolume'),
  command('volumes resize', 'files --size 20'),
  command('volumes resize', 'store:0/data --size 20'),
  ...['files', 'store:0/data'].map((name): Change => ({
    covers: ['Volumes resizeVolume'],
    run: (scene) => scene.http('POST', '/api/tepui/v1/Volumes/ResizeVolume', { name, size_mb: 24 }),
  })),
  command('volumes move', 'files', 'Volumes moveInstance'),
  command('services move', 'store 0'),
  command('services replace', 'store 0'),
  command('volumes replace', 'files'),
  after(inTrash, command('volumes restore', 'files', 'Volumes restoreVolumes')),
  refused('volumes move', 'store:0 --cancel', /no move under way/, 'Volumes cancelMove'),
  refused('volumes failover', 'files', /cop(?:y|ies)/, 'Volumes failOverVolume'),
  refused('volumes adopt', 'files', /orphan/, 'Volumes adoptVolumes'),
  refused('backups run', 'files', /backups configure/, 'Backups runBackups'),
  refused('backups verify', 'files', /backups configure/, 'Backups verifyBackups'),
  command('backups cancel', 'files', 'Backups cancelBackups'),
  refused('backups restore', 'files', /backups configure/, 'Restores restoreBackups'),
  refused('backups recover', 'files', /backups configure/, 'Restores recoverBackups'),
  refused('backups restore', 'files --cancel', /no restore under way/, 'Restores cancelRestores'),
  command('volumes remove', 'files', 'Volumes removeVolume'),
  after(inTrash, command('volumes purge', 'files', 'Volumes purgeVolume')),
  command('reservations create', reservation, 'MesosOperator call'),
  command('reservations remove', reservation),
  command('reserve', reservation),
  command('unreserve', reservation),
  {
    covers: ['tepui agents drain', 'tepui agents reactivate'],
    async run(scene) {
      const agent = await storeAgent(scene);
      await scene.succeeds(`agents drain ${agent} --move-volumes`);
      await scene.succeeds(`agents reactivate ${agent}`);
    },
  },
  command('services remove', 'store', 'Orchestrator deleteService'),
  command('delete', 'idle'),

  command('install', (scene) => installing(scene, 'new')),
  after(
    (scene) => scene.team.succeeds(`install ${installing(scene, 'demo')}`),
    command('upgrade', (scene) => `demo --from ${demo(scene)} --set word=bye`),
  ),
  command('catalog run', 'demo usage'),
  command('uninstall', 'demo'),
];
