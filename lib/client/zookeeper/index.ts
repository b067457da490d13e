export { ANY_VERSION } from '../../base/primitives/index.js';
export type { WireAcl, WireStat } from '../../protocol/wire/zookeeper/index.js';
export { aclText, OPEN_ACL, parseAcl, permissionLetters } from './acl.js';
export {
  ZooKeeper,
  type NewNode,
  type NodeKind,
  type ZooKeeperEvent,
  type ZkClientListener,
  type ZooKeeperOptions,
} from './client.js';
export type { ZkCredentials, SessionPorts } from './session.js';
export { socketWires, type ConnectWire } from './wire.js';
