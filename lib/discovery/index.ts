export { ServiceDirectory, type DirectoryChange } from './directory.js';
export { NameService } from './dns/index.js';
export { prometheusTargets } from './prometheus.js';
export { normalizedPem } from './balancer/pem.js';
export { certificateWarnings } from './certificate-warnings.js';
export { clusterHosts } from './cluster-hosts.js';
export { acmeHosts } from './balancer/challenges.js';
export { declaredRoutes } from './balancer/routes.js';
export { passwordDigests, passwordWarnings } from './password-digests.js';
