/** Packages: directories that become services and jobs. Masters load only `form/`, unless a registry has copies. */
export { agentCheckName, agentCheckOf, type AgentCheck } from './agent-check.js';
export { givenArchive, resolveArchive, softwareId } from './archives.js';
export {
  apiSecrets,
  endpointsIn,
  fullName,
  generatedSecret,
  installationId,
  isSameInstallation,
  managerOf,
  registrySecrets,
  zooKeeperPath,
  zooKeeperSecrets,
  type Archive,
  type Installation,
} from './installation.js';
export { catalogNames, loadPackage, type Package } from './package.js';
export { dependsOnHosts, pairsOf, parametersOf, valuesOf } from './parameters.js';
export {
  entriesOf,
  needsOf,
  operationsOf,
  operationsSection,
  previewOf,
  specOf,
  stagesOf,
} from './render.js';
export { findRecord, recordsIn, type HeldRecord } from './records.js';
export { NAME, type Needs, type Operations, type Step } from './schema.js';
export { openPortsOf, type OpenPort } from './open-ports.js';
