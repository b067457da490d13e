/** What a master runs for installed packages. It loads the rest of `packages` only if a registry is installed. */
export { PackageSecrets } from './package-secrets.js';
export { RegistryFollower } from './registry-follower.js';
export { RegistryServers } from './registry-servers.js';
export { ImageRepositories } from './repositories.js';
