// Checks the options of `Scheduler.start` and `Scheduler.connect`, and converts them to a scheduler's settings.
import { TepuiError } from '../../base/primitives/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import { checkAddresses } from '../connection/connection.js';
import { nameOfFitness } from '../placement/fitness.js';
import {
  ANY,
  DURATION,
  FLAG,
  FUNCTION,
  SIGNAL,
  checkArgument,
  checkOptions,
  isRecord,
  wholeNumber,
  type OptionRules,
} from '../tree/arguments.js';
import { TEXT, TEXTS, between, isText, listOf } from './spec.js';
import type { SchedulerOptions } from './types.js';

const LABELS = listOf('labels', (one) => isRecord(one) && isText(one['key']) && isText(one['value'] ?? ''));

const SHARED: OptionRules = {
  name: TEXT,
  addresses: TEXTS,
  tls: ANY,
  token: ANY,
  allowPlaintextToken: FLAG,
  roles: TEXTS,
  user: TEXT,
  gpus: FLAG,
  regionAware: FLAG,
  webuiUrl: TEXT,
  labels: {
    expected: "Mesos's labels, like { labels: [{ key: 'a', value: 'b' }] }",
    accepts: (value) => isRecord(value) && LABELS.accepts(value['labels'] ?? []),
  },
  sessionTimeoutMs: wholeNumber(1),
  lostAfterMs: DURATION,
  maxRunning: between(1, 2 ** 32 - 1),
  taskRetentionMs: wholeNumber(1),
  fitness: listOf(
    "objects like { score: spreading('cpus'), weight: 1 }",
    (one) => isRecord(one) && FUNCTION.accepts(one['score']) && Number.isFinite(one['weight']),
  ),
  onNotice: FUNCTION,
  onProgress: FUNCTION,
  signal: SIGNAL,
};

const RULES = {
  start: { ...SHARED, replicaName: TEXT, run: TEXT },
  connect: { ...SHARED, principal: { expected: 'a string', accepts: isText } },
} as const;

/** Throws INVALID_ARGUMENT. */
export function checkSchedulerOptions(method: keyof typeof RULES, options: SchedulerOptions): void {
  checkOptions(`Scheduler.${method}`, options, RULES[method]);
  checkArgument('the name of a scheduler', options.name, TEXT);
  checkArgument('the option addresses', options.addresses, TEXTS);
  checkAddresses(options.addresses);
}

/** Returns a name for the run of the job that this process belongs to, or undefined. All attempts of that run share it. */
export function jobRunName(env: NodeJS.ProcessEnv): string | undefined {
  const { TEPUI_JOB_RUN: number, TEPUI_JOB_DUE: due } = env;
  return number && due ? `job run ${number}, due ${due}` : undefined;
}

/** Throws INVALID_ARGUMENT for a fitness function of the program's own. */
export function settingsOf(options: SchedulerOptions): Given<api.SchedulerSettings> {
  const { roles, user, gpus, labels, lostAfterMs } = options;
  const fitness = options.fitness?.map(({ score, weight }) => {
    const named = nameOfFitness(score);
    if (named !== undefined) return { ...named, weight };
    const message =
      "the masters place a Scheduler's tasks, so its fitness takes only binPacking and spreading; for a function of your own, use Framework and place";
    throw new TepuiError('INVALID_ARGUMENT', message);
  });
  return {
    roles,
    user,
    gpus,
    labels: Object.fromEntries((labels?.labels ?? []).map(({ key, value = '' }) => [key, value])),
    fitness,
    region_aware: options.regionAware,
    webui_url: options.webuiUrl,
    max_running: options.maxRunning,
    task_retention_ms: options.taskRetentionMs,
    // Infinity means never, and so in effect does this.
    lost_after_ms: lostAfterMs === undefined ? undefined : Math.min(Math.ceil(lostAfterMs), 9e12),
  };
}
