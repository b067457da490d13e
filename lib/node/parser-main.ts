// The program of a master's parser thread.
import { serveTasks } from '../offload/index.js';
import { DIGEST_SPEC } from '../orchestrator/index.js';

serveTasks([DIGEST_SPEC]);
