import { randomHex } from '../../base/primitives/index.js';
import type { SystemPorts } from '../../base/tools/system/index.js';
import { asTepuiError } from '../../protocol/net/index.js';
import { relayService, type agent } from '../../protocol/wire/index.js';
import type { MasterRequests } from '../connection/requests.js';
import { ExecSession, type ExecOptions } from './exec.js';
import { PortForward, type ForwardOptions } from './forward/port-forward.js';
import { ClientTunnel } from './forward/tunnel.js';
import type { Services } from './services.js';
import type { AskAgent } from './task-files.js';

const AGENT_RETRY_MS = 200;
/**
 * The minimum time for which exec sessions and tunnels retry a request. The client's own timeout applies if it is
 * longer. The minimum lets an agent reconnect to another master, and is below the 30 seconds for which the agent keeps
 * an unread session.
 */
const EXEC_TIMEOUT_MS = 25_000;

/** Reaches agents and their tasks through the masters, which relay each request. `Operator` describes the calls. */
export class AgentRelayClient {
  private readonly requests: MasterRequests;
  private readonly world: SystemPorts;
  private readonly timeoutMs: number;

  constructor(requests: MasterRequests, world: SystemPorts, timeoutMs: number) {
    this.requests = requests;
    this.world = world;
    this.timeoutMs = timeoutMs;
  }

  exec(frameworkId: string, taskId: string, options: ExecOptions): Promise<ExecSession> {
    const ask = this.askAgentOf(frameworkId, taskId, Math.max(this.timeoutMs, EXEC_TIMEOUT_MS));
    return ExecSession.start(ask, `exec-${randomHex(this.world.random, 16)}`, options);
  }

  portForward(options: ForwardOptions, services: Services): Promise<PortForward> {
    const { world } = this;
    const timeoutMs = Math.max(this.timeoutMs, EXEC_TIMEOUT_MS);
    return PortForward.start(options, {
      services,
      world,
      tunnelTo: ({ frameworkId, taskId }, onLost) =>
        new ClientTunnel(
          this.askAgentOf(frameworkId, taskId, timeoutMs),
          randomHex(world.random, 16),
          onLost,
        ),
    });
  }

  async callAgent(agentId: string, call: agent.Call): Promise<agent.Response | null> {
    const isRepeatable = !/^(?:KILL|REMOVE|WAIT)_/.test(call.type);
    const request = { agent_id: agentId, call };
    const { response } = await this.requests.send(relayService.methods.callAgent, request, isRepeatable);
    return response ?? null;
  }

  /**
   * Returns a function that sends requests to a task's agent, and retries for `timeoutMs` while the agent is
   * unreachable. For a task that has ended, `endedOn` names its agent, because the masters may have forgotten the task.
   */
  askAgentOf(frameworkId: string, taskId: string, timeoutMs: number, endedOn = ''): AskAgent {
    const { clock } = this.world;
    const task = { framework_id: frameworkId, task_id: taskId, terminal: endedOn !== '' };
    return async (request) => {
      const deadlineAt = clock.monotonicMs() + timeoutMs;
      for (;;) {
        try {
          return await this.requests.send(
            relayService.methods.callAgent,
            { agent_id: endedOn, task, ...request },
            true,
            timeoutMs,
          );
        } catch (error) {
          if (asTepuiError(error).code !== 'AGENT_UNREACHABLE' || clock.monotonicMs() >= deadlineAt)
            throw error;
          await this.requests.pause(AGENT_RETRY_MS);
        }
      }
    };
  }
}
