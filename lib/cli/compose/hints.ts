import type { Operator, SpecChange } from '../../client/index.js';
import { isOneOff } from '../../spec/index.js';
import type { ComposeSpecs } from '../../spec/read/index.js';
import { earlyExitStatus } from '../../wire/index.js';

/** After a deployment that failed: nothing in a Compose file has to say that a service runs only once. */
export async function runOnceHints(operator: Operator, { group, loaded }: ComposeSpecs): Promise<string[]> {
  const { items } = await operator.services.list({ prefix: `${group}/` });
  return loaded.flatMap(({ spec, locate }) => {
    const { deployment, lastFailure } =
      items.find(({ name }) => spec.kind === 'service' && name === spec.name) ?? {};
    if (deployment?.state !== 'failed' || lastFailure?.version !== deployment.version) return [];
    if ((lastFailure.exitStatus ?? earlyExitStatus(lastFailure.message)) !== 0) return [];
    return `${locate([])}: ${spec.name} ends without an error, and is restarted. If it is meant to run once, add \`x-tepui: {kind: job}\` to it, and apply with --prune`;
  });
}

/** `docker compose up` would pull these again. */
export function pullHints(changes: readonly SpecChange[]): string[] {
  return changes
    .filter(({ action, after }) => action === 'none' && after?.kind === 'service' && after.pull === 'always')
    .map(
      ({ name }) =>
        `${name} is unchanged, and keeps its build of the image. \`tepui services restart ${name}\` pulls the newest`,
    );
}

/** An apply waits for a job, so one that was taken for a job by mistake would hold it without a word. */
export function newJobHints(changes: readonly SpecChange[]): string[] {
  const awaited = new Set(changes.flatMap(({ after }) => after?.dependsOn ?? []));
  return changes
    .filter(({ action, after }) => action === 'create' && after?.kind === 'job' && isOneOff(after))
    .filter(({ name }) => !awaited.has(`job:${name}`))
    .map(
      ({ name }) =>
        `${name} runs once, as a job. If it is a server, add \`x-tepui: {kind: service}\` to it, and apply with --prune`,
    );
}
