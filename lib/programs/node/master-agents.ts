// Joins the agents' streams to the parts of a master that answer their questions.
import { SYSTEM } from '../../client/internal/index.js';
import type { NameService } from '../../platform/discovery/index.js';
import { AGENT_SERVICE_LIMITS, AgentService } from '../../cluster/master/agents/index.js';
import {
  type CopyPlanFeed,
  type OrchestratorView,
  type StandbyImageFeed,
  answerShutdown,
  askForLeases,
} from '../../platform/orchestrator/index.js';
import { networkReportWrites, type NetworkFeed } from '../../platform/network/index.js';
import type { HistoryPlanFeed } from '../../platform/observe/index.js';
import { SOFTWARE_CHECKSUM } from '../../protocol/wire/index.js';
import { leaderSilenceMs } from './config/timing.js';
import type { ServiceSource } from './services.js';
import type { FileStore } from '../../platform/store/index.js';

export interface AgentFeeds {
  readonly names: NameService;
  readonly network: NetworkFeed;
  readonly images: StandbyImageFeed;
  readonly copies: CopyPlanFeed;
  readonly history: HistoryPlanFeed;
  readonly files: FileStore;
  readonly view: OrchestratorView;
}

/** `feeds` is a function because most feeds need the orchestrator, which needs this service. */
export function makeAgentService(
  source: Pick<ServiceSource, 'config' | 'replica' | 'master' | 'protection' | 'logger'>,
  feeds: () => AgentFeeds,
): AgentService {
  const { config, replica, master, protection, logger } = source;
  const { agentTimeoutMs } = config.timing;
  return new AgentService(
    { ...SYSTEM, logger, replica, hostReportWrites: networkReportWrites },
    {
      ...AGENT_SERVICE_LIMITS,
      agentTimeoutMs,
      leaderSilenceMs: leaderSilenceMs(config.timing, AGENT_SERVICE_LIMITS.leaderSilenceMs),
    },
    master.streams,
    master.liveness,
    {
      authMode: protection.authMode,
      answer: async (agentId, question) => {
        const { names, network, images, copies, files, history, view } = feeds();
        const { kind } = question;
        if (kind === 'catalogue' || kind === 'name') return { names: await names.answer(agentId, question) };
        if (kind === 'network') return { network: await network.planAfter(agentId, question.digest) };
        if (kind === 'images') return { images: await images.listAfter(agentId, question.digest) };
        if (kind === 'copies') return { copies: await copies.planAfter(agentId, question.digest) };
        if (kind === 'history') return { history: await history.planAfter(agentId, question.digest) };
        if (kind === 'upload' && SOFTWARE_CHECKSUM.test(question.id))
          return { upload: await files.archives.mirror.read(question.id, question.offset) };
        if (kind === 'leases') return { leases: await askForLeases(replica, agentId, question.requests) };
        if (kind === 'shutdown')
          return { shutdown: await answerShutdown({ ...SYSTEM, replica }, view, agentId, question.stopping) };
        return protection.answer(agentId, question);
      },
    },
  );
}
