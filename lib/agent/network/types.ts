import type { api } from '../../protocol/wire/index.js';
import type { Container } from '../tasks/isolation/types.js';

/** This agent's part of the cluster network, while it is up. */
export interface Router {
  readonly settings: api.NetworkSettings;
  /** The name of the host's end of the veth pair to the router. */
  readonly device: string;
  readonly subnet: string;
  /** The router's address, which instances have as their gateway and name server. */
  readonly gateway: string;
  /** The host's address in the subnet. */
  readonly hostAddress: string;
  /** The address in the host's network namespace to which DNS queries for the gateway are redirected. */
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
  /** Called when the agent joins the network, and whenever its router is recreated. Joining fails if this rejects. */
  up(router: Router, attached: readonly AttachedContainer[]): Promise<void>;
  /** Called before the router is removed or replaced, and when the agent process ends. */
  down(): void | Promise<void>;
  /** Called after `down` if the agent no longer needs a router, even if `up` was never called in this process. */
  removed?(): Promise<void>;
  /** Called at each periodic review of the network in which the router is unchanged. */
  review?(): Promise<void>;
  /** Returns the reasons why tasks of this agent escape the access rules, for `tepui doctor`. */
  gaps?(): string[];
  /** Called once a container has its address, before its process starts. */
  attached?(container: Container, address: string): Promise<void>;
  /** Called after a container's network has been removed. */
  detached?(address: string): void | Promise<void>;
}
