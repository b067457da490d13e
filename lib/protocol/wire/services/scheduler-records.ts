// The codecs of schedulers' specs, and of the znodes in which release 0.5.0 kept a scheduler.
import type { MessageCodec } from '../codec.js';
import { ownCodec } from '../generated-service.js';
import type * as api from '../generated/tepui.js';

const FILE = 'tepui/v1/schedulers.proto';
const KIB = 1024;

/** The parents of a scheduler's task records, relative to its path. */
export const TASK_DIRECTORIES: readonly string[] = Array.from(
  '0123456789abcdef',
  (digit) => `tasks/${digit}`,
);

export const schedulerHeadCodec: MessageCodec<api.SchedulerHead> = ownCodec(
  'tepui.v1.SchedulerHead',
  KIB,
  FILE,
);
export const schedulerProgressCodec: MessageCodec<api.SchedulerProgress> = ownCodec(
  'tepui.v1.SchedulerProgress',
  16 * KIB,
  FILE,
);
export const scheduledTaskCodec: MessageCodec<api.ScheduledTask> = ownCodec(
  'tepui.v1.ScheduledTask',
  256 * KIB,
  FILE,
);
export const taskRecordCodec: MessageCodec<api.TaskRecord> = ownCodec(
  'tepui.v1.TaskRecord',
  1024 * KIB,
  FILE,
);
