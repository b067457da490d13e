export { reasonName, reasonNumber, sourceName, taskStateName, taskStateNumber } from './names.js';
export { resourcesOf } from './resources.js';
export { agentInfoOf, frameworkInfoOf } from './specs.js';
