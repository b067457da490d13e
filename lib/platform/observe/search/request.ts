import type { Access, Target } from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  KEY_PATTERN,
  keyBefore,
  type PageRange,
  type TaskSelector,
} from '../../../workloads/history/index.js';
import { ServiceRecords, desiredJob } from '../../orchestrator/index.js';
import { agentName, type AgentView } from '../../../consensus/state/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { ObservedMaster } from '../source.js';
import { awaitsDoubtful, type StoreWait } from './logsql.js';

const KINDS = ['output', 'access', 'system'] as const;
const LINES = { usual: 200, most: 5000 };
const LONGEST_TEXT = 1000;
/** The latest time that a search may name, in the year 2200. The stores count nanoseconds in 64 bits. */
export const LAST_MS = 7_258_118_400_000;

/** A validated log search with the caller's rights. It is passed to the searches of the stores, agents and load balancers. */
export interface Search extends StoreWait {
  readonly kind: (typeof KINDS)[number];
  readonly selector: TaskSelector;
  readonly range: PageRange;
  readonly host: string;
  /** The agents that `host` names, or all agents if `host` is empty. */
  readonly agents: readonly AgentView[];
  /** The earliest time that matters to this search. A loss of older lines is not reported as a gap. */
  readonly concernsMs: number;
  readonly isFirstPage: boolean;
  readonly access: Access;
  /** Whether the caller may read a line or sandbox. `targets` lists, as JSON, the objects that need `sandbox.read`. */
  readonly mayRead: (targets: string) => boolean;
  /** The reasons why the result may be incomplete. Each source of lines adds its own. */
  readonly gaps: api.LogGap[];
}

export function parseSearch(
  source: ObservedMaster,
  request: api.SearchLogsRequest,
  access: Access,
  signal: AbortSignal,
): Search {
  const kind = KINDS.find((one) => one === (request.kind || 'output'));
  if (kind === undefined) throw new TepuiError('INVALID_ARGUMENT', `kind must be one of ${KINDS.join(', ')}`);
  const problem = findProblem(request);
  if (problem !== null) throw new TepuiError('INVALID_ARGUMENT', problem);
  access.check(kind === 'system' ? 'support.read' : 'sandbox.read');
  const { host, stream, framework, cursor, backward, text } = request;
  const { stateMachine } = source.replica;
  const name = kind === 'access' ? request.name.replace(/^\//, '') : request.name;
  const [sinceMs, untilMs] = [
    Math.min(request.since_ms, LAST_MS),
    Math.min(request.until_ms || LAST_MS, LAST_MS),
  ];
  const [first, last] = [keyBefore(sinceMs), keyBefore(untilMs)];
  const named =
    framework === '' ? [] : stateMachine.frameworks.list().filter((one) => one.name === framework);
  const frameworkIds = framework === '' ? [] : [framework, ...named.map((one) => one.frameworkId)];
  const createdMs =
    kind === 'system' || framework !== '' ? undefined : workloadCreatedMs(source, access, name);
  return {
    kind,
    selector: { name, isWorkload: createdMs !== undefined, frameworkIds, stream, sinceMs, untilMs },
    range: {
      above: !backward && cursor > first ? cursor : first,
      below: backward && cursor !== '' && cursor < last ? cursor : last,
      backward,
      text,
      limit: request.limit || LINES.usual,
    },
    host,
    agents: stateMachine.agents
      .list()
      .filter((one) => host === '' || [one.agentId, one.hostname, agentName(one)].includes(host)),
    concernsMs: sinceMs || (createdMs ?? 0),
    isFirstPage: cursor === '',
    access,
    mayRead: kind === 'system' ? () => true : targetFilter(access),
    signal,
    awaitsDoubtful: awaitsDoubtful(source.history.stores('logs'), request.timeout_ms),
    gaps: [],
  };
}

function findProblem(request: api.SearchLogsRequest): string | null {
  const long = (['name', 'framework', 'host', 'text'] as const).find(
    (key) => request[key].length > LONGEST_TEXT,
  );
  if (long !== undefined)
    return `${long} has ${request[long].length} characters, and the limit is ${LONGEST_TEXT}`;
  if (request.text.includes('\n'))
    return 'the text has a line break, but a search looks at one line at a time';
  if (!['', 'stdout', 'stderr'].includes(request.stream)) return 'stream must be stdout, stderr or empty';
  if (request.limit > LINES.most) return `limit must be at most ${LINES.most} lines, not ${request.limit}`;
  if (request.cursor !== '' && !KEY_PATTERN.test(request.cursor))
    return 'the cursor is not from an earlier reply';
  return request.until_ms > 0 && request.until_ms < request.since_ms ? 'until_ms is before since_ms' : null;
}

/** Returns when the service or job of this name was created, or undefined if there is none that the caller may read. */
function workloadCreatedMs(
  { orchestrator }: ObservedMaster,
  access: Access,
  name: string,
): number | undefined {
  if (name === '' || name.includes('#')) return undefined;
  const service = new ServiceRecords(orchestrator.world(), name).desired();
  const found = service ?? desiredJob(orchestrator.world(), name);
  return found && access.allows(service ? 'service.read' : 'job.read', { name, role: found.spec.role })
    ? found.createdMs
    : undefined;
}

function targetFilter(access: Access): (targets: string) => boolean {
  const verdicts = new Map<string, boolean>();
  const allows = (text: string): boolean => {
    try {
      const targets = JSON.parse(text) as Target[];
      return targets.length > 0 && targets.every((target) => access.allows('sandbox.read', target));
    } catch {
      // Deny a line without valid targets. An external server may also hold the lines of other programs.
      return false;
    }
  };
  return (text) => {
    if (!verdicts.has(text)) verdicts.set(text, allows(text));
    return verdicts.get(text)!;
  };
}
