import type {
  Server,
  ServerDuplexStream,
  ServiceDefinition,
  UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { ReflectionService } from '@grpc/reflection';
import { protoPath as healthSchema } from 'grpc-health-check';
import type { Authority } from '../../../cluster/master/index.js';
import {
  asTepuiError,
  callerOf,
  grpcStatusOf,
  holdReply,
  whenSent,
  type Caller,
} from '../../../protocol/net/index.js';
import { clientDescriptors } from '../../../protocol/wire/index.js';

type Schemas = ConstructorParameters<typeof ReflectionService>[0];

type Call = ServerDuplexStream<unknown, unknown>;

/** Calls `serve`, or refuses the call. */
type Gate = (call: Call, serve: (caller?: Caller) => void) => void;

interface Part {
  readonly definition: ServiceDefinition;
  readonly implementation: UntypedServiceImplementation;
}

/** The encoded file descriptors of all services that the listener has. */
export function servedDescriptors(): Buffer[] {
  return clientDescriptors([healthSchema]);
}

/**
 * Adds the services through which tools ask for all others. Taking the schemas apart costs a starting master a fifth of
 * a second of processor time, in which it could serve: so `schemas` are asked for when the first tool asks.
 */
export function addReflection(
  server: Pick<Server, 'addService'>,
  schemas: () => Buffer[],
  gate: Gate = (_, serve) => serve(),
): void {
  let parts: Part[] | null = null;
  for (const [number, { definition, implementation }] of partsOf([]).entries()) {
    const late = Object.keys(implementation).map((method) => {
      const handler = (call: Call): void =>
        gate(call, (caller) => {
          const write = call.write.bind(call);
          if (caller !== undefined)
            call.write = (reply: unknown) =>
              write(reply, holdReply(caller, definition[method]!.responseSerialize(reply).length));
          parts ??= partsOf(schemas());
          (parts[number]!.implementation[method] as unknown as (call: Call) => void)(call);
          call.on('data', () => waitForReader(call));
        });
      return [method, handler] as const;
    });
    server.addService(definition, Object.fromEntries(late));
  }
}

/** The schemas are those of the package, so a stream that was let in may outlive its token. */
export function reflectionGate(authority: Authority): Gate {
  return (call, serve) => {
    const caller = callerOf(call);
    const credentials = {
      authorization: caller.metadata('authorization'),
      certificate: caller.certificate,
      peer: caller.peer,
    };
    authority
      .admit({ credentials, action: 'cluster.read', route: call.getPath(), stream: false })
      .then(({ access, finish }) => {
        serve({ ...caller, access });
        return finish({ error: null, whenSent: (callback) => whenSent(caller, callback) });
      })
      .catch((error: unknown) => call.emit('error', grpcStatusOf(asTepuiError(error))));
  };
}

/** The library answers all that it reads, and would keep what its client does not take. */
function waitForReader(call: Call): void {
  if (!call.writableNeedDrain) return;
  call.pause();
  call.once('drain', () => call.resume());
}

/** The same services in the same order, whatever the schemas are. */
function partsOf(fileDescriptorProtos: Buffer[]): Part[] {
  // The library reads nothing of a package definition but the descriptors.
  const schemas = { all: { fileDescriptorProtos } } as unknown as Schemas;
  const parts: Part[] = [];
  new ReflectionService(schemas).addToServer({
    addService: (definition, implementation) => void parts.push({ definition, implementation }),
  });
  return parts;
}
