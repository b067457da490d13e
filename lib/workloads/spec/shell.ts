/** Looks for shell syntax in commands, without parsing the shell's language. */

const SHELL = /(?:^|\/)(?:a|ba|da|k|z)?sh$/;
/** Programs that hand their arguments to a shell, or have operators of their own. */
const TAKES_OPERATORS = /(?:^|\/)(?:ssh|watch|parallel|tmux|find|expr|test|\[|tr|grep|sed)$/;
const SEPARATOR_OPTION = /^-[dFst]$|^--.*(?:sep|delim)/;

/** Returns whether a command's words run a shell, as `sh -c LINE` does. */
export function startsShell(items: readonly string[]): boolean {
  const shell = items.findIndex((one) => SHELL.test(one));
  return shell >= 0 && items.slice(shell + 1).some((one) => /^-[a-z]*c$/.test(one));
}

/** Returns the first shell operator, such as `&&`, in a command list, unless the program itself takes operators. */
export function findOperator(items: readonly string[]): string | undefined {
  const hasExec = items.some((one) => /^--?exec(?:dir)?$/.test(one));
  if (hasExec || startsShell(items) || TAKES_OPERATORS.test(items[0] ?? '')) return undefined;
  return items.find(
    (one, i) =>
      /^(?:&&|\|\||[12]?>&[12]|[12&]?>\/dev\/null)$/.test(one) ||
      (/^(?:[|;<&]|[12&]?>>?)$/.test(one) && !SEPARATOR_OPTION.test(items[i - 1] ?? '')),
  );
}

/** Returns the port variables that a command line reads without a default, and cannot have set itself. */
export function portVariablesRead(line: string): string[] {
  if (/(?:^|[\s;&(])(?:\.|source|eval)\s/.test(line)) return [];
  const read = new Set<string>();
  const provided = new Set<string>();
  for (const [, sign, name, fallback] of line.matchAll(/(\$\{?)?\b(PORT(?:_\w+|\d+))\b(:?[-=+])?/g))
    (sign === undefined || (sign === '${' && fallback !== undefined) ? provided : read).add(name!);
  return [...read].filter((name) => !provided.has(name));
}
