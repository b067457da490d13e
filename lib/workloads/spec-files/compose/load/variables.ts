import type { VariableLookup } from '../../../../base/documents/index.js';

/** A project's variables. `fromPwd` names those that an environment file derives from PWD, as in `ROOT=${PWD}/site`. */
export type ComposeVariables = VariableLookup & { readonly fromPwd?: ReadonlySet<string> | undefined };

/** Returns whether a text that was made from the variables `used` begins with PWD, or with a variable that does. */
export function startsWithPwd(text: string, used: readonly string[], variables: ComposeVariables): boolean {
  return used.some((name) => {
    const value = name === 'PWD' || variables.fromPwd?.has(name) === true ? variables(name) : undefined;
    return value !== undefined && value !== '' && text.startsWith(value);
  });
}
