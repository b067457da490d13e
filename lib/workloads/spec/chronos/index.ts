/** Translates Chronos's JSON to and from job specs. */
export { isChronosJob, toChronos, translateChronos } from './convert.js';
export { chronosVariables } from './environment.js';
export { mergeChronosUpdate } from './update.js';
export { CHRONOS_FIELDS, FieldsError } from './schema.js';
