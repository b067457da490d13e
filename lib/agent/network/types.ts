import type { api } from '../../protocol/wire/index.js';
import type { Container } from '../tasks/isolation/types.js';

/** This agent's part of the cluster network, while it is up. */
export interface Router {
  readonly settings: api.NetworkSettings;
  /** The host's end of the uplink. */
  readonly device: string;
  readonly subnet: string;
  /** The router's address, which instances have as their gateway and name server. */
  readonly gateway: string;
  /** The host's address in the subnet. */
  readonly hostAddress: string;
  /** Where queries for port 53 of the gateway arrive, in the host's network namespace. */
  readonly resolver: { readonly host: string; readonly port: number };
  /** Runs an nftables script in the router's namespace, as one transaction. */
  nft(script: string): Promise<void>;
  /** Runs a tool in the router's namespace, and resolves with its output. */
  run(tool: string, args: readonly string[]): Promise<string>;
  /** Runs a tool in the network namespace of the host or container that has this address. Does nothing if none has. */
  runAt(address: string, tool: string, args: readonly string[]): Promise<void>;
  /** The name of this agent's table for host-network tasks, and a function that runs `nft` in the host's namespace. */
  readonly host: { readonly table: string; nft(args: readonly string[], input?: string): Promise<string> };
}

/** A command task or a pod's executor, with its address. */
export interface AttachedContainer {
  readonly container: Container;
  readonly address: string;
}

/**
 * A component that builds on the cluster network, such as names and access rules. Calls of `up` and `down` never
 * overlap.
 */
export interface NetworkUser {
  /** Called at the agent's start, and whenever the router is new. The agent has not joined until this succeeds. */
  up(router: Router, attached: readonly AttachedContainer[]): Promise<void>;
  /** Called before the router is removed or replaced, and when the agent process ends. */
  down(): void | Promise<void>;
  /** Called after `down` if the agent no longer needs a router, even if `up` was never called in this process. */
  removed?(): Promise<void>;
  /** Called whenever the host is compared with the plan. */
  review?(): Promise<void>;
  /** Returns the reasons why tasks of this agent escape the access rules, for `tepui doctor`. */
  gaps?(): string[];
  /** Called once a container has its address, before its process starts. */
  attached?(container: Container, address: string): Promise<void>;
  /** Called after a container's network has been removed. */
  detached?(address: string): void | Promise<void>;
}
