// How a task with `TaskLaunch.api` gets the masters' addresses, the CA and a token.

/** The name under which an agent asks for a task's `TaskCredentials`. No stored secret of a user has an `@`. */
export const API_SECRET = '@api';

/** The variables that the agent fills in. The launch has each as an empty text, unless the spec gives it a value. */
export const API_VARIABLES = [
  'TEPUI_MASTERS',
  'TEPUI_TOKEN',
  'TEPUI_TLS_CA',
  'TEPUI_ALLOW_PLAINTEXT_TOKEN',
] as const;
