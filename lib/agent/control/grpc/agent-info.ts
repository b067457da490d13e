import { isPlainScalar, toMesos } from '../../../base/resources/index.js';
import type { RegisterAgent, mesos } from '../../../protocol/wire/index.js';
import type { AgentDescription } from '../../common/types.js';

/** Builds the registration's AgentInfo. Masters expect plain scalars in `info`, and all else in `moreResources`. */
export function agentInfo(description: AgentDescription): Pick<RegisterAgent, 'info' | 'moreResources'> {
  const { hostname, port, resources, attributes, domain } = description;
  return {
    info: {
      hostname,
      ...(port === undefined ? {} : { port }),
      resources: toMesos(resources.filter(isPlainScalar)),
      attributes,
      ...(domain && { domain }),
    },
    moreResources: toMesos(resources.filter((resource) => !isPlainScalar(resource))),
  };
}

/** Returns the AgentInfo with all resources, as executors see it. */
export function fullAgentInfo(description: AgentDescription): mesos.AgentInfo {
  return { ...agentInfo(description).info, resources: toMesos(description.resources) };
}
