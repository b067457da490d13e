// The program of a master's parser and converter threads.
import { API_TASKS } from '../../interfaces/api/tasks/index.js';
import { FORECAST_HOST_LOSS } from '../../platform/observe/what-if/index.js';
import { serveTasks } from '../../base/offload/index.js';
import { DIGEST_SPEC } from '../../platform/orchestrator/index.js';
import { LIST_PACKAGES, PLAN_INSTALL } from '../../platform/packages/form/tasks/index.js';

serveTasks([DIGEST_SPEC, FORECAST_HOST_LOSS, LIST_PACKAGES, PLAN_INSTALL, ...API_TASKS]);
