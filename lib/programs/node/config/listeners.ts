import { z } from 'zod';
import { address, target } from './fields.js';

/** The value that turns a listener off. */
export const OFF = 'off';
/** The listeners that a master can do without. */
export const OPTIONAL_LISTENERS = ['zookeeper', 'zookeeperPlain', 'zookeeperTls', 'http'] as const;
export const LISTENERS = ['grpc', 'peer', 'zookeeper', 'zookeeperPlain', 'zookeeperTls', 'http'] as const;
export type ListenerName = (typeof LISTENERS)[number];

/** The addresses at which listeners open, or at which others reach them, as `host:port`. */
export interface MasterListeners {
  readonly grpc?: string | undefined;
  readonly peer?: string | undefined;
  readonly zookeeper?: string | undefined;
  readonly zookeeperPlain?: string | undefined;
  readonly zookeeperTls?: string | undefined;
  readonly http?: string | undefined;
}

export const listenSchema = z.strictObject({
  dns: address.optional().describe('The DNS listener, for UDP and TCP. Default: none.'),
  grpc: address
    .optional()
    .describe('The gRPC listener, for frameworks, agents and commands. Default: 127.0.0.1:5060.'),
  peer: address.optional().describe('The listener for other masters. Default: 127.0.0.1:5070.'),
  zookeeper: z
    .literal(OFF)
    .or(address)
    .optional()
    .describe(
      'The listener for ZooKeeper clients, or `off`. With `tls`, it accepts only TLS. Default: 127.0.0.1:2181.',
    ),
  zookeeperPlain: z
    .literal(OFF)
    .or(address)
    .optional()
    .describe(
      'A further port for ZooKeeper clients, which has no TLS even if `tls` is set, like `clientPort`. Default: `off`.',
    ),
  zookeeperTls: z
    .literal(OFF)
    .or(address)
    .optional()
    .describe(
      'A further port for ZooKeeper clients, which accepts only TLS, like `secureClientPort`. Needs `zookeeper.cert` or `tls`. Default: `off`.',
    ),
  http: z
    .literal(OFF)
    .or(address)
    .optional()
    .describe('The HTTP listener, or `off`. Default: 127.0.0.1:5050.'),
});

export const advertiseSchema = z.strictObject({
  grpc: target.optional().describe('The address at which clients and agents reach the gRPC listener.'),
  peer: target.optional().describe('The address at which other masters reach this one.'),
  zookeeper: target.optional().describe('The address at which ZooKeeper clients reach this master.'),
  zookeeperPlain: target.optional().describe('The address at which clients reach `listen.zookeeperPlain`.'),
  zookeeperTls: target.optional().describe('The address at which clients reach `listen.zookeeperTls`.'),
  http: target.optional().describe('The address at which HTTP clients reach this master.'),
});

/** The addresses at which a master listens. Null turns a listener off. */
export interface Listen {
  readonly grpc: string;
  readonly peer: string;
  readonly zookeeper: string | null;
  readonly zookeeperPlain: string | null;
  readonly zookeeperTls: string | null;
  readonly http: string | null;
}

const DEFAULTS = {
  grpc: '127.0.0.1:5060',
  peer: '127.0.0.1:5070',
  zookeeper: '127.0.0.1:2181',
  http: '127.0.0.1:5050',
} as const;

export function listenOf({ listen }: { readonly listen: MasterListeners }): Listen {
  return {
    grpc: listen.grpc ?? DEFAULTS.grpc,
    peer: listen.peer ?? DEFAULTS.peer,
    zookeeper: unlessOff(listen.zookeeper ?? DEFAULTS.zookeeper),
    zookeeperPlain: unlessOff(listen.zookeeperPlain ?? OFF),
    zookeeperTls: unlessOff(listen.zookeeperTls ?? OFF),
    http: unlessOff(listen.http ?? DEFAULTS.http),
  };
}

function unlessOff(address: string): string | null {
  return address === OFF ? null : address;
}
