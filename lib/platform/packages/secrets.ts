/**
 * Puts secrets into configuration files. Anyone who may read a task sees its rendered files, so those files hold only
 * placeholders, which the task fills from its own variables before its command starts.
 */
import { TepuiError, shellQuote } from '../../base/primitives/index.js';
import type { Spec } from '../../workloads/spec/index.js';

const PLACEHOLDER = /<<secret:(.*?)>>/g;
const FILL = [
  '{ rest = $0; while (match(rest, /<<secret:[A-Za-z0-9_]+>>/)) {',
  'printf "%s%s", substr(rest, 1, RSTART - 1), ENVIRON[substr(rest, RSTART + 9, RLENGTH - 11)];',
  'rest = substr(rest, RSTART + RLENGTH) } print rest }',
].join(' ');

export function placeholderOf(variable: string): string {
  return `<<secret:${variable}>>`;
}

function variablesIn(text: string): string[] {
  return [...text.matchAll(PLACEHOLDER)].map(([, variable]) => variable!);
}

function refuse(text: string): never {
  throw new TepuiError('BAD_SPEC', text);
}

/** Returns the spec with a command that first fills the placeholders in the spec's files. Throws BAD_SPEC. */
export function withSecretsFilled(spec: Spec): Spec {
  const { files, ...rest } = spec;
  if (variablesIn(JSON.stringify(rest)).length > 0)
    refuse(
      "the filter secret works only in the files of a spec's main container; elsewhere, use the variable",
    );
  const filled = files.filter(({ content }) => variablesIn(content).length > 0);
  if (filled.length === 0) return spec;
  for (const variable of filled.flatMap(({ content }) => variablesIn(content)))
    if (!/^\w+$/.test(variable) || !Object.hasOwn(spec.secrets, variable))
      refuse(`a file uses the secret ${variable}, which is not a variable under the spec's secrets`);
  const { command, image } = spec;
  if (command === undefined || image !== undefined) refuse('the filter secret needs a spec without an image');
  const paths = filled.map(({ path }) => shellQuote(`./${path}`)).join(' ');
  const each = `chmod go= "$file" && text=$(awk '${FILL}' "$file") && printf '%s\\n' "$text" >"$file" || exit`;
  const fill = `(for file in ${paths}; do ${each}; done) || exit`;
  return {
    ...spec,
    command:
      typeof command === 'string'
        ? `${fill}\n${command}`
        : ['/bin/sh', '-c', `${fill}\nexec "$@"`, 'sh', ...command],
  };
}
