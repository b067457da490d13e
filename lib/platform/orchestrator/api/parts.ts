import type { Clock, Timers } from '../../../base/primitives/index.js';
import type { AgentService } from '../../../cluster/master/agents/index.js';
import type { SecretStore } from '../../../cluster/master/secrets/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import type { OrchestratorView } from '../host/view.js';

export interface ApiParts {
  readonly replica: Replica;
  readonly view: OrchestratorView;
  readonly clock: Clock;
  readonly timers: Timers;
  /** The relay to agents. Without it, calls skip two checks: the trash against quota, and an image's volumes against the spec. */
  readonly relay?: AgentService['relay'];
  /** The store of secrets. Without it, the lists of passwords that routes name are not checked. */
  readonly secrets?: SecretStore;
}
