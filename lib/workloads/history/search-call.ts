// Converts a log search to and from the message that a master sends to an agent. Other masters relay it unread.
import { must } from '../../base/primitives/index.js';
// Import only types here, because the task supervisor loads this module and must stay small.
import type { api } from '../../protocol/wire/index.js';
import type { SearchQuestion } from './search.js';

const STEPS = { targets: 'TARGETS', tasks: 'TASKS', lines: 'LINES' } as const;

export function toSearchCall(question: SearchQuestion): api.SearchCall {
  const { name, isWorkload, frameworkIds, stream, sinceMs, untilMs } = question.selector;
  const call = {
    step: STEPS[question.step],
    selector: {
      name,
      is_workload: isWorkload,
      framework_ids: frameworkIds,
      stream,
      since_ms: sinceMs,
      until_ms: untilMs,
    },
    targets: question.step === 'targets' ? [] : question.targets,
    max_bytes: 0,
    skips_untimed: false,
  };
  if (question.step !== 'lines') return call;
  const { range, maxBytes, skipsUntimed } = question;
  // Round up, because the master's division of a page's bytes among agents may give a fraction.
  return { ...call, range, max_bytes: Math.ceil(maxBytes), skips_untimed: skipsUntimed };
}

export function fromSearchCall(call: api.SearchCall): SearchQuestion {
  const { name, is_workload, framework_ids, stream, since_ms, until_ms } = must(
    call.selector,
    'a search has a selector',
  );
  const selector = {
    name,
    isWorkload: is_workload,
    frameworkIds: framework_ids,
    stream,
    sinceMs: since_ms,
    untilMs: until_ms,
  };
  const { step, targets, max_bytes: maxBytes, skips_untimed: skipsUntimed } = call;
  if (step === 'TARGETS') return { step: 'targets', selector };
  if (step === 'TASKS') return { step: 'tasks', selector, targets };
  return {
    step: 'lines',
    selector,
    targets,
    range: must(call.range, 'a search of lines has a range'),
    maxBytes,
    skipsUntimed,
  };
}
