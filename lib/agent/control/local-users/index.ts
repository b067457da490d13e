/** Admits the connections of a loopback listener by their Unix users. Masters and `tepui port-forward` use it too, without loading the agent. */
export { LocalUserGate, resolveLocalUsers, type LocalUserOptions } from './gate.js';
export { hasSandboxIn } from './task-processes.js';
