/** What the listeners have worker threads do. It has an entry of its own, so that a master loads the adapters only when they are used. */
import type { OffloadTask } from '../../../base/offload/index.js';
import { CHRONOS_JOB, CHRONOS_UPDATE } from '../http/chronos/translate.js';
import { JSON_REPLY, JSON_REQUEST, MESOS_JSON } from '../http/large-json.js';
import { LEGACY_CALL } from '../http/legacy/calls.js';
import * as marathon from '../http/marathon/translate.js';
import { FORMAT_SPEC, PARSE_SPECS, SPEC_SCHEMAS } from '../specs/tasks.js';
import { OPENAPI_DOCUMENT } from '../http/openapi/document.js';

export const API_TASKS: readonly OffloadTask<never, unknown>[] = [
  CHRONOS_JOB,
  CHRONOS_UPDATE,
  FORMAT_SPEC,
  JSON_REPLY,
  JSON_REQUEST,
  LEGACY_CALL,
  MESOS_JSON,
  PARSE_SPECS,
  SPEC_SCHEMAS,
  OPENAPI_DOCUMENT,
  marathon.GROUP_APP,
  marathon.INSTANCE_IDS,
  marathon.NEW_APP,
  marathon.GROUP_PATCH,
  marathon.NEW_POD,
  marathon.SPLIT_APPS,
  marathon.SPLIT_GROUP,
  marathon.TASK_IDS,
  marathon.UPDATE_APP,
  marathon.UPDATE_POD,
];
