import type {
  AgentMessage,
  LinkEvents,
  MasterConnector,
  MasterLink,
} from '../../../lib/agent/common/link.js';
import type { AgentRegistration } from '../../../lib/agent/common/types.js';
import type { Connection, MasterDouble } from './master-double.js';

/** Links an agent to a `MasterDouble` in the same process; messages arrive in later turns, in order. */
export class MemoryConnector implements MasterConnector {
  readonly dialled: string[] = [];
  private readonly master: MasterDouble;

  constructor(master: MasterDouble) {
    this.master = master;
  }

  connect(address: string, registration: AgentRegistration, events: LinkEvents): MasterLink {
    this.dialled.push(address);
    let open = true;
    const later = (action: () => void): void => {
      setImmediate(() => {
        if (open) action();
      });
    };
    const connection: Connection = {
      address,
      registration,
      deliver: (message) => later(() => events.onMessage(message)),
      end: (reason) =>
        later(() => {
          open = false;
          events.onClosed(reason);
        }),
    };
    later(() => this.master.connected(connection));
    return {
      send: (message: AgentMessage) => later(() => this.master.sent(connection, message)),
      callFiles: async ({ name, request, response }, given) =>
        response.decode(await this.master.files.serve(name, request.encode(given as never))),
      close: () => {
        open = false;
      },
    };
  }

  close(): void {}
}
