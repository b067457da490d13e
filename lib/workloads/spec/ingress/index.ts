/**
 * The parts of routes that specs, the orchestrator and the load balancer share: nesting, certificates and passwords.
 * This entry loads no schema.
 */
export { ACME_ACCOUNT_SECRET, ACME_CERTIFICATES, LETS_ENCRYPT, acmeSecret } from './acme.js';
export { EnclosingRoutes, hostRank, isWithin } from './enclosing-routes.js';
export { parseCredentials } from './credentials.js';
