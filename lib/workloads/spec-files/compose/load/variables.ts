import type { VariableLookup } from '../../../../base/documents/index.js';

/** A project's variables. `fromPwd` names those that an environment file derives from PWD, as in `ROOT=${PWD}/site`. */
export type ComposeVariables = VariableLookup & { readonly fromPwd?: ReadonlySet<string> | undefined };

/** Returns whether an interpolated text begins with the value of a `used` variable that is PWD or derives from it. */
export function startsWithPwd(text: string, used: readonly string[], variables: ComposeVariables): boolean {
  return used.some((name) => {
    const value = name === 'PWD' || variables.fromPwd?.has(name) === true ? variables(name) : undefined;
    return value !== undefined && value !== '' && text.startsWith(value);
  });
}
