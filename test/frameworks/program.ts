export { PATIENCE_MS, Program } from '../support/program.js';
