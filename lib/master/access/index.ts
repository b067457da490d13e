export { Authority } from './authority.js';
export type {
  AccessHooks,
  Admission,
  AuthMode,
  AuthSettings,
  Call,
  CallOutcome,
  CallRequest,
  Decision,
} from './types.js';
