import { acmeHandlers, type AcmeParts } from '../../platform/acme/index.js';
import { discoveryHandlers, serve, type ServedService } from '../../interfaces/api/index.js';
import { specsHandlers } from '../../interfaces/api/specs/index.js';
import { viewsHandlers } from '../../interfaces/api/views/index.js';
import type { Logger } from '../../base/primitives/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import type { AgentService } from '../../cluster/master/agents/index.js';
import type { SchedulersService } from '../../platform/schedulers/index.js';
import { authHandlers, type Master } from '../../cluster/master/index.js';
import { encryptionHandlers } from '../../platform/network/index.js';
import { listSoftware } from '../../platform/uploads/index.js';
import type { MasterObserver } from '../../platform/observe/index.js';
import {
  detailsFromSpec,
  jobsHandlers,
  mayUseFile,
  orchestratorHandlers,
  volumesHandlers,
} from '../../platform/orchestrator/index.js';
import { restoresHandlers } from '../../platform/backups/index.js';
import { catalogHandlers } from '../../platform/packages/form/index.js';
import type { Replica } from '../../consensus/replica/index.js';
import {
  authService,
  catalogService,
  diagnosticsService,
  discoveryService,
  acmeService,
  encryptionService,
  filesService,
  jobsService,
  orchestratorService,
  softwareService,
  specsService,
  viewsService,
  keysService,
  rebootsService,
  restoresService,
  routesService,
  schedulersService,
  seriesService,
  volumesService,
} from '../../protocol/wire/index.js';
import { AgentCertificateGate, type KeyRing } from '../../cluster/pki/index.js';
import type { RebootTurns } from '../../platform/reboots/index.js';
import { unnamedAgentsOf } from './auth-settings.js';
import type { MasterConfig } from './config/master-config.js';
import { keysServiceOf } from './keys-service.js';
import type { Protection } from './protection.js';
import type { FileStore } from '../../platform/store/index.js';
import { principalWork } from './principal-work.js';
import type { Orchestrator } from './orchestrator.js';

/** The parts of a master that services work with. */
export interface ServiceSource {
  readonly config: MasterConfig;
  readonly replica: Replica;
  readonly master: Master;
  readonly agents: AgentService;
  readonly protection: Protection;
  readonly files: FileStore;
  readonly schedulers: SchedulersService;
  readonly acme: AcmeParts;
  readonly backups: ServedService;
  readonly orchestrator: Orchestrator;
  readonly ring: KeyRing;
  readonly observer: MasterObserver;
  readonly reboots: RebootTurns;
  readonly logger: Logger;
}

/** The gRPC services that a master's modules add, with their handlers. */
export function generatedServices(source: ServiceSource): ServedService[] {
  const { master, replica } = source;
  const withAgents = { ...source.orchestrator, relay: source.agents.relay };
  const jobs = jobsHandlers(withAgents);
  const services = orchestratorHandlers(withAgents);
  const volumes = volumesHandlers(withAgents);
  const gate = new AgentCertificateGate(replica, unnamedAgentsOf(source.config) !== undefined);
  return [
    serve(schedulersService, source.schedulers.handlers()),
    serve(
      authService,
      authHandlers(master.authority, replica, SYSTEM.clock, principalWork(replica, source.orchestrator.view)),
    ),
    serve(jobsService, jobs),
    serve(orchestratorService, services),
    serve(specsService, specsHandlers({ ...jobs, ...services, listImageVolumes: volumes.listImageVolumes })),
    serve(restoresService, restoresHandlers(withAgents)),
    serve(
      catalogService,
      catalogHandlers({
        ...services,
        clusterId: () => replica.status().clusterId!,
        storedSoftware: () =>
          listSoftware(replica.stateMachine).flatMap(({ sha256, holders }) =>
            holders.length > 0 ? sha256 : [],
          ),
      }),
    ),
    serve(volumesService, volumes),
    source.backups,
    serve(
      softwareService,
      source.files.archives.handlers((access, id) =>
        mayUseFile(
          { stateMachine: source.replica.stateMachine, world: source.orchestrator.view.world(), access },
          { kind: 'software', id },
        ),
      ),
    ),
    serve(
      filesService,
      source.files.tasks.handlers((certificate) => gate.nameOf(certificate)),
    ),
    serve(encryptionService, encryptionHandlers(replica, source.agents.relay)),
    serve(
      viewsService,
      viewsHandlers({
        ...SYSTEM,
        replica,
        operator: master.operator,
        detailsFromSpec: (access, task) => detailsFromSpec(source.orchestrator.view.world(), access, task),
      }),
    ),
    serve(keysService, keysServiceOf(source)),
    serve(
      discoveryService,
      discoveryHandlers(
        replica,
        source.orchestrator.directory,
        source.protection.secrets,
        source.observer.traffic.links,
      ),
    ),
    serve(seriesService, source.observer.seriesHandlers()),
    serve(routesService, source.observer.routesHandlers()),
    serve(acmeService, acmeHandlers(source.acme)),
    serve(diagnosticsService, source.observer.handlers()),
    serve(
      rebootsService,
      source.reboots.handlers((certificate) => gate.nameOf(certificate)),
    ),
    ...source.protection.services(source.orchestrator.view),
  ];
}
