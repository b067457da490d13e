import type { Action } from '../../protocol/auth/index.js';
import type { Handlers } from '../../protocol/net/index.js';
import {
  agentService,
  authService,
  auditService,
  backupsService,
  catalogService,
  coordinationService,
  keysService,
  discoveryService,
  diagnosticsService,
  mesosOperatorService,
  encryptionService,
  filesService,
  jobsService,
  acmeService,
  notificationsService,
  operatorService,
  orchestratorService,
  rebootsService,
  relayService,
  restoresService,
  routesService,
  schedulerService,
  schedulersService,
  registriesService,
  secretsService,
  seriesService,
  softwareService,
  specsService,
  uploadsService,
  viewsService,
  volumesService,
  znodesService,
  type GrpcMethod,
  type GrpcService,
  type CallShape,
} from '../../protocol/wire/index.js';
import { withFieldLimit } from './request-limits.js';

type AnyMethods = Readonly<Record<string, GrpcMethod<unknown, unknown, CallShape>>>;

/** A gRPC service, and what each of its methods does, as `subject.verb`. */
export interface ServiceRow {
  readonly service: GrpcService<AnyMethods>;
  readonly actions: Readonly<Record<string, Action>>;
}

export interface ServedService extends ServiceRow {
  readonly handlers: Handlers<AnyMethods>;
}

function row<M>(service: GrpcService<M>, actions: Readonly<Record<keyof M, Action>>): ServiceRow {
  return { service: service as GrpcService<AnyMethods>, actions };
}

/** Every service of a master's gRPC listener. The HTTP listener serves the same methods as JSON. */
export const SERVICES: readonly ServiceRow[] = [
  row(agentService, { connect: 'agent.register' }),
  row(schedulerService, {
    connect: 'framework.call',
    connectWithTransactions: 'framework.call',
    call: 'framework.call',
  }),
  row(schedulersService, {
    attach: 'scheduler.call',
    updateScheduler: 'scheduler.call',
    listScheduledTasks: 'scheduler.call',
    openScheduler: 'framework.call',
    listSchedulers: 'framework.read',
    removeScheduler: 'framework.teardown',
  }),
  row(coordinationService, {
    openSession: 'session.open',
    closeSession: 'session.open',
  }),
  row(znodesService, {
    connect: 'tree.call',
    transact: 'tree.write',
    readZnode: 'tree.read',
    readSubtree: 'tree.read',
    watch: 'tree.read',
    openZnodeSession: 'tree.write',
    keepAlive: 'tree.write',
    closeZnodeSession: 'tree.write',
    awaitLock: 'tree.read',
    watchLeader: 'tree.read',
  }),
  row(operatorService, {
    status: 'cluster.read',
    listAgents: 'agent.read',
    listFrameworks: 'framework.read',
    listTasks: 'task.read',
    killTask: 'task.kill',
    teardownFramework: 'framework.teardown',
    removeAgent: 'agent.remove',
    transferLeadership: 'leader.transfer',
    changeMembers: 'member.update',
    restore: 'snapshot.restore',
    events: 'state.read',
    saveSnapshot: 'snapshot.save',
  }),
  row(keysService, {
    join: 'cluster.join',
    getJoinStatus: 'cluster.join',
    renewAgent: 'certificate.renew',
    revokeAgent: 'certificate.revoke',
    issueClientCertificate: 'certificate.issue',
    getTrust: 'cluster.read',
    createJoinToken: 'join-token.write',
    listJoinTokens: 'join-token.read',
    revokeJoinToken: 'join-token.write',
    listKeys: 'key.read',
    rotateKey: 'key.update',
    retireKey: 'key.update',
  }),
  row(mesosOperatorService, {
    call: 'operator.call',
    subscribe: 'state.read',
    listRoles: 'role.read',
    explain: 'state.read',
  }),
  row(authService, {
    whoAmI: 'identity.read',
    createToken: 'token.write',
    listTokens: 'token.read',
    revokeToken: 'token.write',
    putPolicies: 'policy.write',
    listPolicies: 'policy.read',
    deletePolicy: 'policy.write',
  }),
  row(secretsService, {
    listSecrets: 'secret.list',
    createSecret: 'secret.write',
    setSecret: 'secret.write',
    compareSecret: 'secret.use',
    deleteSecret: 'secret.write',
    deleteUnusedSecret: 'secret.write',
  }),
  row(encryptionService, { getEncryption: 'agent.read', setEncryption: 'network.update' }),
  row(registriesService, {
    listRegistries: 'cluster.read',
    trustRegistry: 'registry.trust',
    getRegistryLogin: 'registry.login',
    removeRegistry: 'registry.trust',
    findRegistryServer: 'registry.login',
    openRepository: 'registry.push',
    // Each part of a layer needs `registry.push` too, but only a manifest belongs in the audit log.
    callRepository: 'agent.call',
    assignRepository: 'registry.push',
    addPullLogin: 'registry.trust',
    removePullLogins: 'registry.trust',
  }),
  row(notificationsService, {
    listReceivers: 'doctor.read',
    addReceiver: 'notification.write',
    testReceiver: 'notification.write',
    removeReceiver: 'notification.write',
  }),
  row(acmeService, {
    configureAcme: 'acme.configure',
    disableAcme: 'acme.configure',
    addDnsZone: 'acme.configure',
    removeDnsZone: 'acme.configure',
    listDnsZones: 'config.read',
    getAcmeStatus: 'service.read',
    renewAcmeHost: 'service.write',
    announceAcmeHosts: 'certificate.serve',
  }),
  row(uploadsService, { writeUpload: 'upload.write', deleteUpload: 'upload.write' }),
  row(softwareService, { getSoftware: 'upload.write', writeSoftware: 'upload.write' }),
  row(filesService, { writeFile: 'store.call', readFile: 'store.call' }),
  row(auditService, { listEntries: 'audit.read', searchEntries: 'audit.read' }),
  row(jobsService, {
    listJobs: 'job.read',
    getJob: 'job.read',
    listRuns: 'job.read',
    getRun: 'job.read',
    runJob: 'job.write',
    stopRuns: 'job.write',
    pauseJob: 'job.write',
    listQueue: 'job.read',
  }),
  row(orchestratorService, {
    apply: 'spec.apply',
    listServices: 'service.read',
    getService: 'service.read',
    listVersions: 'service.read',
    explainWaiting: 'state.read',
    deleteService: 'service.write',
    scaleService: 'service.write',
    stopServices: 'service.write',
    startServices: 'service.write',
    restartService: 'service.write',
    rebalanceService: 'service.write',
    previewUndo: 'service.write',
    undoService: 'service.write',
    promoteService: 'service.write',
    cancelDeployment: 'service.write',
    killInstance: 'service.write',
  }),
  row(specsService, { parse: 'spec.parse', format: 'state.read', getSchemas: 'spec.parse' }),
  row(catalogService, { listPackages: 'spec.parse', planInstall: 'spec.parse' }),
  row(viewsService, {
    getTotals: 'state.read',
    queryTasks: 'task.read',
    getTask: 'task.read',
    queryAgents: 'agent.read',
    queryFrameworks: 'framework.read',
    queryOffers: 'framework.read',
    getZnode: 'tree.read',
  }),
  row(diagnosticsService, {
    doctor: 'doctor.read',
    whatIf: 'doctor.read',
    timeline: 'state.read',
    searchLogs: 'sandbox.read',
    containerSupport: 'service.read',
    logLevel: 'logging.update',
    supportFiles: 'support.read',
  }),
  // Each part of a copy is checked like its start, but only the start and the commit belong in the audit log.
  row(restoresService, {
    restoreBackups: 'volume.import',
    recoverBackups: 'volume.import',
    listRestores: 'state.read',
    cancelRestores: 'volume.import',
    findDump: 'volume.export',
    readDump: 'agent.call',
  }),
  row(volumesService, {
    listVolumes: 'state.read',
    listNamedVolumes: 'state.read',
    placeVolume: 'service.write',
    resizeVolume: 'service.write',
    removeVolume: 'service.write',
    listImageVolumes: 'spec.parse',
    startExport: 'volume.export',
    readExport: 'agent.call',
    startImport: 'agent.call',
    writeImport: 'agent.call',
    commitImport: 'agent.call',
    closeTransfer: 'agent.call',
    listTrash: 'state.read',
    restoreVolumes: 'volume.import',
    purgeVolume: 'volume.delete',
    listOrphans: 'state.read',
    moveInstance: 'service.write',
    failOverVolume: 'service.write',
    adoptVolumes: 'service.write',
    cancelMove: 'service.write',
    listMoves: 'service.read',
  }),
  row(backupsService, {
    configureBackups: 'backup.configure',
    findRepository: 'backup.configure',
    disableBackups: 'backup.configure',
    resumeCluster: 'backup.configure',
    getBackupStatus: 'state.read',
    listBackups: 'state.read',
    listArchives: 'state.read',
    runBackups: 'volume.export',
    verifyBackups: 'volume.export',
    cancelBackups: 'volume.export',
    maintainBackups: 'backup.configure',
    removeBackups: 'backup.configure',
  }),
  // The handlers admit an agent for its own host, and ask others for `agent.drain`.
  row(rebootsService, { beginReboot: 'agent.call', cancelReboot: 'agent.call' }),
  row(seriesService, { querySeries: 'state.read' }),
  row(relayService, { callAgent: 'agent.call', readLogs: 'scheduler.call' }),
  row(routesService, {
    listRoutes: 'service.read',
    setMaintenance: 'service.write',
    readAccessLog: 'service.read',
    answerQuestion: 'service.read',
  }),
  row(discoveryService, {
    list: 'service.read',
    watch: 'service.read',
    listHosts: 'state.read',
    getCertificate: 'certificate.serve',
    getPasswordDigests: 'certificate.serve',
    confirmRoutes: 'service.read',
  }),
];

/** Joins a service of the table with its handlers. Both listeners call handlers only through the result. */
export function serve<M>(service: GrpcService<M>, handlers: Handlers<M>): ServedService {
  const found = SERVICES.find((one) => one.service.name === service.name);
  if (found === undefined) throw new TypeError(`${service.name} has no row in the table of services`);
  // An agent's registration lists all its tasks.
  if (found.service.name === agentService.name) return { ...found, handlers };
  const methods = Object.entries(found.service.methods).map(
    ([key, one]) => [key, withFieldLimit(one)] as const,
  );
  return { ...found, service: { ...found.service, methods: Object.fromEntries(methods) }, handlers };
}
