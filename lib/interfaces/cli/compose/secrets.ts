/** Sets the project's secrets, each only if its value has changed. */
import { createHash } from 'node:crypto';
import type { Operator } from '../../../client/index.js';
import { composeLines, badSpecError } from '../../../workloads/spec-files/read/index.js';
import { secretsService, type api } from '../../../protocol/wire/index.js';
import type { ComposeAction, ComposeStep } from './steps.js';

const { compareSecret, setSecret } = secretsService.methods;

export function compareWithStored(
  operator: Operator,
  name: string,
  value: Buffer | null,
): Promise<api.CompareSecretReply> {
  const sha256 = value === null ? Buffer.alloc(0) : createHash('sha256').update(value).digest();
  return operator.invoke(compareSecret, { name, sha256 });
}

export const secretStep: ComposeStep = async ({ operator, project }) => {
  const versions: Record<string, number> = {};
  const actions: ComposeAction[] = [];
  const missing = [];
  for (const { name, at, value } of project.needs.secrets) {
    const { updated_ms: version, equal } = await compareWithStored(operator, name, value);
    if (value === null) {
      const text = `is external, but the cluster has no secret ${name}. Store it with \`tepui secrets set ${name}\``;
      if (version === 0) missing.push({ path: at, text });
      continue;
    }
    // Until it is set, any other version shows which services it replaces.
    versions[name] = equal ? version : version + 1;
    if (equal) continue;
    const scope = name.startsWith(`${project.group}/`) ? '' : ', for every project that uses it';
    actions.push({
      description: `secret ${name}: ${version === 0 ? 'create' : `set to a new value${scope}`}`,
      ...(version !== 0 && {
        hintAfterFailure: `the secret ${name} keeps its new value, which each new instance gets. If that is wrong, correct it and apply again`,
      }),
      async perform() {
        versions[name] = (await operator.invoke(setSecret, { name, value })).updated_ms;
        return { secretVersions: { ...versions } };
      },
    });
  }
  if (missing.length > 0) throw badSpecError(composeLines(project.source, missing));
  return { answers: { secretVersions: { ...versions } }, actions };
};
