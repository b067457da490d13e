/** The one definition of services and jobs. It imports nothing else of the orchestrator, so the SDK and the CLI use it too. */
export { withoutDefaults } from './brief.js';
export { canonicalJson, instanceHash } from './canonical.js';
export type { HealthCheck, ReadinessCheck } from './checks.js';
export type { ContainerSpec, FileSpec } from './container.js';
export type { JobInput, JobSpec } from './job.js';
export { checkSpec, parseSpec, type Spec } from './parse.js';
export type { Affinity, Constraint } from './placement.js';
export type { PortSpec } from './ports.js';
export type { ServiceInput, ServiceSpec } from './service.js';
export { renderSpec, type TemplateContext } from './templates.js';
export { containersOf, findCycle, portVariable, prerequisitesOf } from './views.js';
