// `tepui chaos run host-loss` continues here, in its namespaces.
import { continueInBox } from '../hosts/scenario.js';
import { runCases } from './run.js';

await continueInBox(runCases);
