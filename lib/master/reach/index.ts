export { ReachLoop } from './loop.js';
export { changedSilence, recordedSilence, silenceWrite, type Silence } from './records.js';
