// The codecs of schedulers' specs, and of the znodes in which release 0.5.0 kept a scheduler.
import { KILOBYTE } from '../../../base/primitives/index.js';
import type { MessageCodec } from '../codec.js';
import { ownCodec } from '../generated-service.js';
import type * as api from '../generated/tepui.js';

const FILE = 'tepui/v1/schedulers.proto';

/** The parents of a scheduler's task records, relative to its path. */
export const TASK_DIRECTORIES: readonly string[] = Array.from(
  '0123456789abcdef',
  (digit) => `tasks/${digit}`,
);

export const schedulerHeadCodec: MessageCodec<api.SchedulerHead> = ownCodec(
  'tepui.v1.SchedulerHead',
  KILOBYTE,
  FILE,
);
export const schedulerProgressCodec: MessageCodec<api.SchedulerProgress> = ownCodec(
  'tepui.v1.SchedulerProgress',
  16 * KILOBYTE,
  FILE,
);
export const scheduledTaskCodec: MessageCodec<api.ScheduledTask> = ownCodec(
  'tepui.v1.ScheduledTask',
  256 * KILOBYTE,
  FILE,
);
export const taskRecordCodec: MessageCodec<api.TaskRecord> = ownCodec(
  'tepui.v1.TaskRecord',
  1024 * KILOBYTE,
  FILE,
);
