export { checkSecretIsFor } from './delivery.js';
export { NAMESPACE as SECRETS_NAMESPACE, SecretStore, hasSecret, secretVersion } from './store.js';
export { REGISTRY_PREFIX, RegistryStore } from './registries.js';
