// Gives a task that may call the cluster's API the masters' addresses, the CA certificate and its token.
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  API_SECRET,
  hasImage,
  ownCodec,
  type API_VARIABLES,
  type api,
} from '../../../protocol/wire/index.js';
import type { Questions } from '../../common/questions.js';
import type { Container } from '../isolation/types.js';
import type { BindMount } from '../supervisor/port.js';

const CREDENTIALS = ownCodec<api.TaskCredentials>('tepui.v1.TaskCredentials');
const CA_IN_IMAGE = '/run/secrets/tepui-ca.pem';
const RETRY_MS = 500;
const LEADERLESS: ReadonlySet<string> = new Set(['NO_LEADER', 'NOT_LEADER', 'OVERLOADED']);

export interface ApiSetup {
  readonly variables: Readonly<Record<(typeof API_VARIABLES)[number], string>>;
  readonly mounts: readonly BindMount[];
}

/**
 * Asks the masters for a task's API credentials; null if it has no `api`. Issuing a token needs a commit, so this
 * retries during an election.
 */
export async function askForCredentials(
  questions: Questions,
  { frameworkId, task, launch }: Container,
  signal: AbortSignal,
): Promise<api.TaskCredentials | null> {
  if (task === undefined || launch.api === undefined) return null;
  const owner = { frameworkId, taskId: task.task_id.value, executorId: '' };
  for (;;) {
    try {
      return CREDENTIALS.decode(
        (await questions.ask({ kind: 'secret', ...owner, name: API_SECRET }, signal)).secret,
      );
    } catch (error) {
      const mayPass =
        error instanceof TepuiError && (LEADERLESS.has(error.code) || error.certainty === 'unknown');
      if (!mayPass) throw error;
      await setTimeout(RETRY_MS, undefined, { signal });
    }
  }
}

/** Returns the variables and mounts for a task's API access, and writes the CA certificate into its `directory` of secrets. */
export function setUpApiAccess(
  { task }: Container,
  directory: string,
  { masters, ca, token }: api.TaskCredentials,
): ApiSetup {
  const variables = {
    TEPUI_MASTERS: masters.join(','),
    TEPUI_TOKEN: token,
    TEPUI_TLS_CA: '',
    // Allow the token in plaintext if the cluster has no TLS, since it has already crossed the network that way.
    TEPUI_ALLOW_PLAINTEXT_TOKEN: token !== '' && ca === '' ? '1' : '',
  };
  if (ca === '') return { variables, mounts: [] };
  const file = path.join(directory, 'ca.pem');
  fs.writeFileSync(file, ca);
  fs.chmodSync(file, 0o444);
  if (hasImage(task?.container))
    return {
      variables: { ...variables, TEPUI_TLS_CA: CA_IN_IMAGE },
      mounts: [{ source: file, target: CA_IN_IMAGE, readOnly: true }],
    };
  fs.chmodSync(directory, 0o711);
  return { variables: { ...variables, TEPUI_TLS_CA: file }, mounts: [] };
}
