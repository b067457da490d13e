/**
 * Packages: directories that become services and jobs. Masters load only `form/` and `controllers/`, unless a registry
 * is installed.
 */
export { agentCheckName, agentCheckOf, type AgentCheck } from './agent-check.js';
export { DownloadTools } from './download-tools.js';
export { ANY_PLATFORM, LINUX_MACHINES, softwarePlatform } from './platforms.js';
export { findLocalCopy, givenArchive, resolveArchive, softwareId } from './archives.js';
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
  type SoftwareArchive,
  type PackageInstallation,
} from './installation.js';
export { catalogNames, loadPackage, type Package } from './package.js';
export { checkStopped, dependsOnHosts, parseKeyValues, parametersOf, parameterValues } from './parameters.js';
export {
  entriesOf,
  renderNeeds,
  renderOperations,
  operationsSection,
  renderPreview,
  renderSpec,
  renderStages,
} from './render.js';
export { findRecord, recordsIn, type HeldRecord } from './records.js';
export { reusableArchives } from './reusable.js';
export {
  NAME,
  type PackageNeeds,
  type Operations,
  type PackageSoftware,
  type PackageStep,
} from './schema.js';
export { openPortsOf, type OpenPort } from './open-ports.js';
