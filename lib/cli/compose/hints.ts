import type { Operator, SpecChange } from '../../client/index.js';
import { isOneOff } from '../../spec/index.js';
import type { ComposeSpecs } from '../../spec/read/index.js';

/** After a deployment that failed: nothing in a Compose file has to say that a service runs only once. */
export async function runOnceHints(operator: Operator, { group, loaded }: ComposeSpecs): Promise<string[]> {
  const { items } = await operator.services.list({ prefix: `${group}/` });
  return loaded.flatMap(({ spec, locate }) => {
    const deployment = items.find(({ name }) => spec.kind === 'service' && name === spec.name)?.deployment;
    if (deployment?.state !== 'failed' || !/exited with status 0\b/.test(deployment.message)) return [];
    return `${locate([])}: ${spec.name} ends without an error, and is restarted. If it is meant to run once, add \`x-tepui: {kind: job}\` to it, and apply with --prune`;
  });
}

/** After a deployment that failed. */
export function secretHints({ needs }: ComposeSpecs, steps: readonly string[] = []): string[] {
  return needs.secrets
    .filter(({ name }) => steps.some((step) => step.startsWith(`secret ${name}: set`)))
    .map(
      ({ name }) =>
        `the secret ${name} keeps its new value, which each new instance gets. If that is wrong, correct it and apply again`,
    );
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
