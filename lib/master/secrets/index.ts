export { checkSecretIsFor } from './delivery.js';
export { SecretStore } from './store.js';
