import { isPlainScalar, toMesos } from '../../resources/index.js';
import type { RegisterAgent } from '../../wire/index.js';
import type { AgentDescription } from '../types.js';

/** Masters of release 0.1.0 refuse an agent whose `info` has anything but plain scalars, so the rest travels apart. */
export function agentInfo(description: AgentDescription): Pick<RegisterAgent, 'info' | 'moreResources'> {
  const { hostname, resources, attributes } = description;
  return {
    info: { hostname, resources: toMesos(resources.filter(isPlainScalar)), attributes },
    moreResources: toMesos(resources.filter((resource) => !isPlainScalar(resource))),
  };
}
