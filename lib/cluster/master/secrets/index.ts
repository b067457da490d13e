export { checkSecretIsFor } from './delivery.js';
export {
  NAMESPACE as SECRETS_NAMESPACE,
  SecretStore,
  hasSecret,
  secretVersion,
  valueChangedMs,
} from './store.js';
export { secretWrite } from './offline.js';
export { REGISTRY_PREFIX, RegistryStore, retireLogins } from './registries.js';
export { PREFIX as PULL_LOGIN_PREFIX, PullLoginStore } from './pull-logins.js';
