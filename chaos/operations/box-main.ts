// `tepui chaos run operations` continues here, in its namespaces.
import { continueInBox } from '../hosts/scenario.js';
import { runOperations } from './run.js';

await continueInBox(runOperations);
