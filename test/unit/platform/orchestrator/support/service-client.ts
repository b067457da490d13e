import { Operator } from '../../../../../lib/client/index.js';
import type { ServiceInput } from '../../../../../lib/workloads/spec/index.js';
import {
  orchestratorService,
  type Given,
  type OrchestratorMethods,
  type Unary,
  type api,
} from '../../../../../lib/protocol/wire/index.js';

const TIMEOUT_MS = 90_000;

type RequestOf<M> = M extends Unary<infer Request, infer _Reply> ? Request : never;
type ReplyOf<M> = M extends Unary<infer _Request, infer Reply> ? Reply : never;

/** A web server that answers with `$BODY`, and with status 500 on /health if `$SICK` is set. */
export const WEB_SERVER: [string, ...string[]] = [
  process.execPath,
  '-e',
  `require('http').createServer((request, response) => {
    response.statusCode = request.url === '/health' && process.env.SICK ? 500 : 200;
    response.end(process.env.BODY ?? '');
  }).listen(process.env.PORT, '127.0.0.1')`,
];

/** A client of a cluster's Orchestrator service. */
export class ServiceClient {
  readonly operator: Operator;

  constructor(addresses: readonly string[]) {
    this.operator = new Operator({ addresses, timeoutMs: TIMEOUT_MS });
  }

  call<M extends keyof OrchestratorMethods>(
    method: M,
    request: Given<RequestOf<OrchestratorMethods[M]>>,
  ): Promise<ReplyOf<OrchestratorMethods[M]>> {
    return this.operator.invoke(orchestratorService.methods[method] as Unary<never, never>, request as never);
  }

  apply(...specs: readonly ServiceInput[]): Promise<api.ApplyReply> {
    return this.call('apply', { specs: specs.map((spec) => ({ json: JSON.stringify(spec) })) });
  }

  /** Follows the service, and resolves with its first status that meets the condition. */
  async until(name: string, condition: (service: api.ServiceStatus) => boolean): Promise<api.ServiceStatus> {
    const endMs = performance.now() + TIMEOUT_MS;
    for (let after_index = 0; ;) {
      const { service, index } = await this.call('getService', { name, after_index, wait_ms: 1000 });
      if (condition(service!)) return service!;
      if (performance.now() > endMs)
        throw new Error(
          `never ${String(condition)}: ${JSON.stringify({ ...service, spec_json: undefined }, null, 1)}`,
        );
      after_index = index;
    }
  }

  healthy(name: string): Promise<api.ServiceStatus> {
    return this.until(name, ({ state }) => state === 'healthy');
  }

  /** Deletes the service with its volumes, and resolves once it is gone. */
  async remove(name: string, delete_volumes = true): Promise<void> {
    await this.call('deleteService', { name, delete_volumes });
    for (let after_index = 0; ;) {
      const { services, index } = await this.call('listServices', { after_index, wait_ms: 1000 });
      if (!services.some((one) => one.name === name)) return;
      after_index = index;
    }
  }
}

export async function bodyOf({ ports }: api.InstanceStatus): Promise<string> {
  return (await fetch(`http://127.0.0.1:${ports[0]!.port}/`)).text();
}
