import { HIDDEN_VALUE } from '../../../base/primitives/index.js';
import type * as mesos from './index.js';

/** The executor without the values of its variables, its inline files and the ids of its uploads. */
export function withHiddenCommandValues(executor: mesos.ExecutorInfo): mesos.ExecutorInfo {
  const { command } = executor;
  if (command === undefined) return executor;
  const variables = command.environment?.variables?.map((one) =>
    one.secret?.type === 'REFERENCE' ? one : { name: one.name, value: HIDDEN_VALUE },
  );
  const uris = command.uris?.map((one) =>
    /^(?:data|upload):/i.test(one.value) ? { ...one, value: HIDDEN_VALUE } : one,
  );
  return {
    ...executor,
    command: { ...command, ...(variables && { environment: { variables } }), ...(uris && { uris }) },
  };
}
