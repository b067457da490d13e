// The routes and commands that every-change.test.ts does not run, grouped by reason. Read-only routes need no entry.

/** `entries('zk', 'ls get')` gives `zk ls` and `zk get`. */
export function entries(prefix: string, names: string): string[] {
  return names.split(' ').map((name) => `${prefix} ${name}`);
}

function commands(verbsByNoun: Readonly<Record<string, string>>): string[] {
  return Object.entries(verbsByNoun).flatMap(([noun, verbs]) => entries(`tepui ${noun}`, verbs));
}

export const OTHER_ENTRIES: Readonly<Record<string, readonly string[]>> = {
  'they only read': [
    ...entries(
      'tepui',
      'diff logs port-forward status doctor explain timeline top events debug whoami audit upgrade-check',
    ),
    ...commands({
      services: 'list show versions',
      jobs: 'list show queue history logs explain',
      rollout: 'status history',
      routes: 'list show',
      secrets: 'list show',
      tasks: 'list show',
      files: 'list show',
      volumes: 'list show export orphans trash',
      backups: 'list show restores dump',
      catalog: 'list show status',
      roles: 'list show',
      reservations: 'list',
    }),
    ...entries('Specs', 'parse getSchemas'),
    ...entries('Catalog', 'listPackages planInstall'),
    ...entries('Secrets', 'listSecrets compareSecret'),
    ...entries('Volumes', 'listImageVolumes startExport readExport'),
    ...entries('Restores', 'findDump readDump'),
    'Orchestrator previewUndo',
    'Schedulers listScheduledTasks',
    'Relay readLogs',
    'Discovery getCertificate',
    'Discovery getPasswordDigests',
    'GET /redirect',
  ],
  'they work on local files or processes': [
    ...entries(
      'tepui',
      'convert dev init lb completion master agent upgrade-host reboot-host leave firewall recover state log sample __complete',
    ),
    ...commands({
      catalog: 'fetch',
      join: 'host master agent',
      context: 'list show add use refresh remove',
      config: 'allow import check show',
      import: 'marathon chronos',
      driver: 'jar',
      chaos: 'list run check cluster',
    }),
  ],
  "they concern the cluster, and no team's object": [
    'tepui log-level',
    ...commands({
      backups: 'configure disable resume check prune',
      acme: 'status configure renew disable',
      'dns-zones': 'list show add remove',
      notifications: 'list show add test remove',
      registries: 'list show add use assign remove',
      agents: 'list show deactivate remove',
      members: 'list show add replace remove promote demote policy transfer',
      network: 'encryption',
      quota: 'list show set remove',
      weights: 'list show set remove',
      keys: 'list show rotate remove ca export import',
      tokens: 'list show create remove bootstrap',
      policies: 'list show apply remove actions import-mesos',
      'join-tokens': 'list show create remove',
      certificates: 'issue remove',
      snapshot: 'save restore show',
      export: 'zookeeper',
    }),
    'Agent connect',
    ...entries('Reboots', 'beginReboot cancelReboot'),
    ...entries('Operator', 'removeAgent transferLeadership changeMembers restore saveSnapshot'),
    ...entries(
      'Keys',
      'join getJoinStatus renewAgent revokeAgent issueClientCertificate createJoinToken revokeJoinToken rotateKey retireKey',
    ),
    ...entries('Auth', 'createToken revokeToken putPolicies deletePolicy'),
    'Encryption setEncryption',
    ...entries(
      'Registries',
      'trustRegistry getRegistryLogin findRegistryServer openRepository callRepository assignRepository removeRegistry addPullLogin removePullLogins',
    ),
    ...entries('Notifications', 'addReceiver testReceiver removeReceiver'),
    ...entries('Acme', 'configureAcme disableAcme renewAcmeHost announceAcmeHosts addDnsZone removeDnsZone'),
    'Diagnostics logLevel',
    ...entries('Backups', 'configureBackups findRepository disableBackups resumeCluster maintainBackups'),
    ...entries('POST', '/quota /maintenance/schedule /machine/down /machine/up'),
    ...entries('DELETE', '/quota /v2/leader'),
    'PUT /weights',
    'GET /commands',
  ],
  'znodes, secrets, uploads and stored backups have no grant and no quota': [
    'tepui lock',
    ...commands({
      zk: 'ls get stat sync whoami watch create set rm getAcl setAcl diff',
      import: 'zookeeper',
      secrets: 'set remove',
      backups: 'remove',
    }),
    ...entries('Coordination', 'openSession closeSession'),
    ...entries('Znodes', 'connect transact openZnodeSession keepAlive closeZnodeSession'),
    ...entries('Secrets', 'createSecret setSecret deleteSecret deleteUnusedSecret'),
    ...entries('Software', 'getSoftware writeSoftware'),
    ...entries('Uploads', 'writeUpload deleteUpload'),
    'Backups removeBackups',
  ],
  "tasks' files have no grant, and limits of their own": entries('Files', 'writeFile readFile'),
  'a framework stores no spec, and each of its launches is authorized': [
    ...commands({
      frameworks: 'list show remove',
      schedulers: 'list show tasks logs download submit cancel forget remove',
    }),
    ...entries('Scheduler', 'connect connectWithTransactions call'),
    ...entries('Schedulers', 'attach updateScheduler openScheduler removeScheduler'),
    'Operator teardownFramework',
    ...entries('POST', '/api/v1/scheduler /teardown'),
  ],
  'they are other forms of `MesosOperator call`': entries(
    'POST',
    '/api/v1 /reserve /unreserve /create-volumes /destroy-volumes',
  ),
  'they lead to tables whose rows are walked': [
    'POST /api/tepui/v1',
    'POST /v2',
    'POST /scheduler',
    'POST /v1/scheduler',
  ],
};
