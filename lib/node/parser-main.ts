// The program of a master's parser and converter threads.
import { API_TASKS } from '../api/tasks/index.js';
import { serveTasks } from '../offload/index.js';
import { DIGEST_SPEC } from '../orchestrator/index.js';

serveTasks([DIGEST_SPEC, ...API_TASKS]);
