import assert from 'node:assert/strict';
import type { ServiceDefinition } from '@grpc/proto-loader';
import {
  agentService,
  coordinationService,
  mesosOperatorService,
  operatorService,
  peerKeysService,
  peerService,
  schedulerService,
} from '../../lib/wire/index.js';
import type { Service, Shape } from '../../lib/wire/methods.js';
import { describedSchemas } from '../support/described-schemas.js';

const SERVICES: readonly (readonly [string, Service<object>])[] = [
  ['tepui/v1/agent.proto', agentService],
  ['tepui/v1/coordination.proto', coordinationService],
  ['tepui/v1/mesos_operator.proto', mesosOperatorService],
  ['tepui/v1/operator.proto', operatorService],
  ['tepui/peer/v1/peer.proto', peerService],
  ['tepui/peer/v1/peer.proto', peerKeysService],
  ['tepui/v1/scheduler.proto', schedulerService],
];

function shapeOf({ requestStream, responseStream }: ServiceDefinition[string]): Shape {
  if (requestStream) return responseStream ? 'bidi' : 'client-stream';
  return responseStream ? 'server-stream' : 'unary';
}

describe('services', () => {
  for (const [file, { name, methods }] of SERVICES) {
    it(`${name} has the methods of its schema, and their streams`, () => {
      const written = Object.values(describedSchemas([file])[name] as ServiceDefinition);
      const served = Object.values(methods) as { path: string; shape: Shape }[];
      assert.deepEqual(
        new Map(served.map(({ path, shape }) => [path, shape])),
        new Map(written.map((method) => [method.path, shapeOf(method)])),
      );
    });
  }
});
