import { HttpListener } from '../../../../../lib/interfaces/api/index.js';
import { serve } from '../../../../../lib/interfaces/api/services.js';
import { viewsHandlers } from '../../../../../lib/interfaces/api/views/index.js';
import type { AgentId } from '../../../../../lib/base/primitives/index.js';
import { SYSTEM } from '../../../../../lib/client/internal/index.js';
import { authHandlers } from '../../../../../lib/cluster/master/index.js';
import { authService, viewsService } from '../../../../../lib/protocol/wire/index.js';
import { ListenerWorld } from '../../api/listener-world.js';
import { quiet } from '../../../../support/quiet.js';

const PER_LAUNCH = 500;
const PER_AGENT = 5000;

/** A master's real state machine, Views service and HTTP listener, with agents that run nothing. */
export class ViewsWorld extends ListenerWorld {
  url = '';
  private http: HttpListener | null = null;

  override async start(): Promise<void> {
    const { replica } = this;
    const { mesos, operator, authority } = this.master(1);
    const views = serve(
      viewsService,
      viewsHandlers({ ...SYSTEM, replica, operator, detailsFromSpec: () => ({}) }),
    );
    const auth = serve(authService, authHandlers(authority, replica, SYSTEM.clock));
    const access = { loopback: true, open: false, allowedHosts: [] };
    const source = {
      replica,
      zookeeper: null,
      mesos,
      operator,
      services: [views, auth, ...this.listener.served],
    };
    this.http = new HttpListener({ host: '127.0.0.1', port: 0, tls: null, logger: quiet, access, ...source });
    this.url = `http://127.0.0.1:${await this.http.start()}`;
  }

  override async close(): Promise<void> {
    await this.http?.stop();
    await super.close();
  }

  /**
   * Launches `task-0`, `task-1`, … in the framework `many`, on agents `host-0`, `host-1`, … Returns a function that
   * launches one more.
   */
  launchMany(count: number): (id: string) => void {
    const scalar = (name: string, value: number) => ({ name, type: 'SCALAR' as const, scalar: { value } });
    const resources = [scalar('cpus', 1000), scalar('mem', 1_000_000)];
    const agents = Array.from({ length: Math.ceil(count / PER_AGENT) }, (_, i): AgentId => {
      return this.join({
        incarnation: String(i).padStart(16, '0'),
        info: { hostname: `host-${i}`, resources },
      }).id;
    });
    const scheduler = this.subscribe('many');
    for (let from = 0; from < count; from += PER_LAUNCH) {
      const ids = Array.from({ length: Math.min(PER_LAUNCH, count - from) }, (_, i) => `task-${from + i}`);
      this.launchMore(scheduler, agents[Math.floor(from / PER_AGENT)]!, ...ids);
    }
    return (id) => this.launchMore(scheduler, agents.at(-1)!, id);
  }

  /** Calls a method of the Views service over HTTP, and returns the reply, or a body with `error`. */
  async ask<Reply>(
    method: string,
    request: object = {},
  ): Promise<Reply & { error?: { code: string; message: string } }> {
    const response = await fetch(`${this.url}/api/tepui/v1/Views/${method}`, {
      method: 'POST',
      body: JSON.stringify(request),
    });
    return (await response.json()) as Reply & object;
  }
}
