/** Chronos's JSON, to and from jobs. */
export { fromChronos, toChronos } from './convert.js';
export { chronosVariables } from './environment.js';
