/** Admits the connections of a loopback listener by their Unix users. Masters use it too, without loading the agent. */
export { localUserCheck } from './gate.js';
export { socketQuestion } from './socket-question.js';
export { hasSandboxIn, socketsOfTasks } from './task-processes.js';
