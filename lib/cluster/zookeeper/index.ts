/** The listener that speaks ZooKeeper's protocol. */
export { nameOfOp } from './op-names.js';
export type { ClientPortOptions } from './client-port.js';
export { ZooKeeperListener } from './listener.js';
export { ZooKeeperGate } from './access/gate.js';
export { AcceptorProcess, checkKerberos } from './kerberos/acceptor-process.js';
export type { KerberosSettings } from './kerberos/messages.js';
