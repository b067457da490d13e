/** Translates Marathon's JSON to and from service specs. */
export { resolveId } from './common.js';
export { withoutNulls } from './reading.js';
export { marathonPath, type Translated } from './translate.js';
export { appSchema } from './app-schema.js';
export { podSchema } from './pod-schema.js';
export { appFields, fromApp } from './from-app.js';
export { fromGroupApp, readGroup, isInGroup, groupExpander, type GroupContent } from './from-group.js';
export { POD_FIELDS, fromPod, isPod } from './from-pod.js';
export { mergeMarathonUpdate } from './merge.js';
export { marathonRefusals, marathonWarnings, toApp, toPod } from './read-back.js';
export { endpointsOf } from './to-marathon.js';
export {
  servicePortsOf,
  withServicePorts,
  withoutAssignedPorts,
  type AssignedPorts,
} from './service-ports.js';
