export { answerWord, NO_TRACE } from './answer.js';
export { environmentOf, propertiesOf } from './environment.js';
export { isServing, mode, roundedMs, version, type Mode } from './format.js';
export { digestNumber } from './hash.js';
export { ephemeralsByOwner, sessionsByPath, TOO_MANY, watchesBySession } from './lists.js';
export { durations, metrics, plainMetrics, sums } from './monitor.js';
export { DEFAULT_WORDS, isWord, WORDS, type Word } from './names.js';
export { isro, outstanding } from './server.js';
export type { ConnectionView, ListenerSettings, WordSource } from './types.js';
