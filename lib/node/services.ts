import type { ServedService } from '../api/services.js';
import type { Logger } from '../base/index.js';
import type { AgentService } from '../master/agents/index.js';
import type { Master } from '../master/index.js';
import type { Replica } from '../replica/index.js';
import type { MasterConfig } from './config/schema.js';

/** The parts of a master that services work with. */
export interface ServiceSource {
  readonly config: MasterConfig;
  readonly replica: Replica;
  readonly master: Master;
  readonly agents: AgentService;
  readonly logger: Logger;
}

/** The generated gRPC services of a master, with their handlers. */
export function generatedServices(_source: ServiceSource): ServedService[] {
  return [];
}
