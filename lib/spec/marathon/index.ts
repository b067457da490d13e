/** Marathon's JSON, to and from services. */
export { marathonPath, resolveId, withoutNulls, type Translated } from './common.js';
export { appSchema } from './app-schema.js';
export { podSchema } from './pod-schema.js';
export { appFields, fromApp } from './from-app.js';
export { fromGroupApp, readGroup, isInGroup, groupExpander, type GroupContent } from './from-group.js';
export { POD_FIELDS, fromPod, isPod } from './from-pod.js';
export { withChanges } from './merge.js';
export { endpointsOf, toApp, toPod } from './to-marathon.js';
