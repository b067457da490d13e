export { checkSecretIsFor } from './delivery.js';
export { NAMESPACE as SECRETS_NAMESPACE, SecretStore, hasSecret, secretVersion } from './store.js';
export { RegistryStore } from './registries.js';
