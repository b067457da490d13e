// Chronos's REST API, as calls of the services Jobs and Orchestrator. See docs/reference/marathon-and-chronos.md#chronos.
import { STATUS_CODES } from 'node:http';
import { shareNameOf } from '../../../../protocol/auth/index.js';
import { TepuiError } from '../../../../base/primitives/index.js';
import { asTepuiError, findRoute, patternRoutes, type RoutePattern } from '../../../../protocol/net/index.js';
import { mapInSlices, parserThread } from '../../../../base/offload/index.js';
import { jobsService, orchestratorService, type api } from '../../../../protocol/wire/index.js';
import { localCaller, type LocalCall } from '../../local-calls.js';
import type { HttpExchange } from '../exchange.js';
import { httpStatusOf, sendJsonText } from '../json-answers.js';
import { LazyList, piecesOf } from '../marathon/long-json.js';
import type { HttpSource } from '../route.js';
import { warningHeader } from '../warning-header.js';
import { graphCsv, graphDot, jobJson, summaryJson } from './listings.js';
import { PERCENTILES, histogramOf, taskStatsOf } from './stats.js';
import { storeJob } from './store-job.js';
import { CHRONOS_JOB } from './translate.js';

const SEARCH_LIMIT = 10;
const { methods: jobs } = jobsService;
const { apply } = orchestratorService.methods;

interface Request {
  readonly exchange: HttpExchange;
  readonly call: LocalCall;
  /** What the pattern of the path captured. */
  readonly name: string;
  readonly body: Buffer;
  /** Sent in the header `Warning`, since Chronos answers a change without a body. */
  readonly warnings: string[];
}

/** Text is sent as it is, nothing as status 204, and all else as JSON. */
type Handler = (request: Request) => Promise<object | string | void>;

export const RESOURCES: readonly (RoutePattern & { readonly serve: Handler })[] = patternRoutes<Handler>([
  [/^\/jobs$/, { GET: async ({ call }) => mapInSlices(await list(call, true), jobJson) }],
  [/^\/jobs\/summary$/, { GET: async ({ call }) => ({ jobs: (await list(call, false)).map(summaryJson) }) }],
  [/^\/jobs\/search$/, { GET: search }],
  [/^\/graph\/csv$/, { GET: async ({ call }) => graphCsv(await list(call, false)) }],
  [/^\/graph\/dot$/, { GET: async ({ call }) => graphDot(await list(call, false)) }],
  [/^\/stats\/(\w+)$/, { GET: ranking }],
  [/^\/(iso8601|dependency)$/, { POST: put, PUT: put }],
  [/^\/job\/stat\/(.+)$/, { GET: stats }],
  [/^\/job\/success\/(.+)$/, { PUT: markSucceeded }],
  [
    /^\/job\/(.+)$/,
    { GET: async ({ call, name }) => jobJson(await call(jobs.getJob, { name })), PUT: run, DELETE: remove },
  ],
  [/^\/task\/kill\/(.+)$/, { DELETE: async ({ call, name }) => void (await call(jobs.stopRuns, { name })) }],
]);

export async function serveChronos(exchange: HttpExchange, { services = [] }: HttpSource): Promise<void> {
  const method = exchange.method === 'HEAD' ? 'GET' : exchange.method;
  const path = exchange.rest.replace(/\/$/, '');
  const routing = findRoute(RESOURCES, method, path);
  if (routing.kind !== 'found')
    return refuse(
      exchange,
      404,
      `${method} ${path || '/'} is not among the calls of Chronos's API that are served`,
    );
  const body = await exchange.readBody();
  if (body === null) return;
  exchange.takeTime();
  try {
    const name = decoded(routing.captures[0] ?? '');
    const warnings: string[] = [];
    const call = localCaller(services, exchange.caller);
    const reply = await routing.route.serve({ exchange, call, name, body, warnings });
    if (reply === undefined) exchange.send(204, warningHeader(warnings));
    else if (typeof reply === 'string')
      exchange.send(200, { 'content-type': 'text/plain; charset=utf-8' }, reply);
    else if (Array.isArray(reply))
      exchange.send(
        200,
        { 'content-type': 'application/json' },
        piecesOf(new LazyList(reply, (item) => item)),
      );
    else sendJsonText(exchange, 200, JSON.stringify(reply));
  } catch (thrown) {
    const error = asTepuiError(thrown);
    const status = httpStatusOf(error);
    // Chronos answers 400 for a job that does not exist.
    refuse(exchange, status === 404 ? 400 : status, error.message);
  }
}

function refuse(exchange: HttpExchange, status: number, message: string): void {
  sendJsonText(exchange, status, JSON.stringify({ status: STATUS_CODES[status], message }));
}

function decoded(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch (cause) {
    throw new TepuiError('INVALID_ARGUMENT', 'the path has a bad percent escape', { cause });
  }
}

async function list(call: LocalCall, details: boolean): Promise<api.JobStatus[]> {
  return (await call(jobs.listJobs, { details })).jobs.filter(({ state }) => state !== 'deleting');
}

async function search({ exchange, call }: Request): Promise<object> {
  const has = (parameter: string, text = ''): boolean =>
    text.toLowerCase().includes(exchange.query.get(parameter)?.toLowerCase() ?? '');
  const offset = exchange.count('offset') ?? 0;
  const limit = exchange.count('limit') ?? SEARCH_LIMIT;
  return (await mapInSlices(await list(call, true), jobJson))
    .filter(
      ({ name, command }) =>
        has('name', name) && has('command', command) && (has('any', name) || has('any', command)),
    )
    .slice(offset, offset + limit);
}

async function stats({ call, name }: Request): Promise<object> {
  const { runs } = await call(jobs.listRuns, { name });
  return { histogram: histogramOf(runs), taskStatHistory: taskStatsOf(runs) };
}

async function ranking({ call, name: figure }: Request): Promise<object> {
  if (figure !== 'mean' && !PERCENTILES.has(figure))
    throw new TepuiError(
      'INVALID_ARGUMENT',
      `${figure} is not one of mean, ${[...PERCENTILES.keys()].join(', ')}`,
    );
  const times: { jobNameLabel: string; time: number }[] = [];
  for (const { name } of await list(call, false)) {
    const { runs } = await call(jobs.listRuns, { name });
    times.push({ jobNameLabel: name, time: histogramOf(runs)[figure]! / 1000 });
  }
  return times.sort((a, b) => b.time - a.time);
}

async function put({ exchange, call, name: endpoint, body, warnings }: Request): Promise<void> {
  const client = { principal: shareNameOf(exchange.access), sizeBytes: body.length };
  const job = (await parserThread.map(client, CHRONOS_JOB, [new TextDecoder().decode(body)]))[0]!;
  if (job.trigger === null && endpoint === 'dependency')
    throw new TepuiError('INVALID_ARGUMENT', 'parents: is missing; name the jobs that this one follows');
  const [field, needed] = job.trigger === 'parents' ? ['parents', 'dependency'] : ['a schedule', 'iso8601'];
  if (endpoint !== needed)
    throw new TepuiError('INVALID_ARGUMENT', `a job with ${field} goes to /v1/scheduler/${needed}`);
  await storeJob(call, client.principal, job);
  warnings.push(...job.warnings);
  // `disabled` also undoes `tepui jobs pause` and `resume`, which it shows.
  await call(jobs.pauseJob, { name: job.name, paused: job.paused });
}

async function run({ exchange, call, name }: Request): Promise<void> {
  await call(jobs.runJob, { name, arguments: exchange.query.get('arguments')?.trim() ?? '' });
}

async function markSucceeded({ call, name }: Request): Promise<string> {
  await call(jobs.runJob, { name, mark_succeeded: true });
  return `marked job ${name} as successful: true`;
}

async function remove({ call, name }: Request): Promise<void> {
  const job = await call(jobs.getJob, { name });
  await call(apply, { remove: [{ kind: 'job', name: job.name }] });
}
