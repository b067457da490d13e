/** Finds the commands and variables that were written for Docker or a shell, and mean something else here. */
import type { KeyPath, Problem } from '../documents/index.js';
import type { Spec } from './parse.js';
import { containerPath, containersOf } from './views.js';

type Command = string | readonly string[];

function eachCommand(
  spec: Spec,
  judge: (command: Command, isEntrypoint: boolean) => string | false,
): Problem[] {
  return containersOf(spec).flatMap(({ command, image, health, ready }, index) => {
    const judged = (one: Command | undefined, at: KeyPath, isEntrypoint = false): Problem[] => {
      const text = one !== undefined && judge(one, isEntrypoint);
      return text === false ? [] : [{ path: [...containerPath(index), ...at, 'command'], text }];
    };
    return [
      ...judged(command, [], image !== undefined),
      ...judged(health?.command, ['health']),
      ...judged(ready?.command, ['ready']),
    ];
  });
}

export function commandRefusals(spec: Spec): Problem[] {
  return eachCommand(spec, (command) => {
    const first = typeof command === 'string' ? /^\s*(\S*)/.exec(command)![1] : command[0];
    return (
      (first === 'CMD' || first === 'CMD-SHELL') &&
      `${first} would be run as a program: leave it out, and write a command line or a list of the program and its arguments`
    );
  });
}

export function commandWarnings(spec: Spec): Problem[] {
  return eachCommand(spec, (command, isEntrypoint) => {
    const first = typeof command === 'string' ? command : command[0]!;
    if (isEntrypoint && first.startsWith('-'))
      return "begins with an option, but replaces the image's entrypoint. To pass arguments to the entrypoint, write `args`";
    return (
      typeof command !== 'string' &&
      /^-|^[^/\s]+\s|\s-/.test(first) &&
      'is a list, so its whole first item is taken for the name of the program. Give each argument an item of its own, or write one command line in quotes'
    );
  });
}

/** The variables that an instance is given. */
const OWN_VARIABLE = /\$[{(]?(?:PORT(?:\d+|_\w+)?|HOST|TEPUI_\w+|MESOS_SANDBOX)\b/;
const SUBSTITUTION = /^\$\{[A-Z_][A-Z\d_]*(?::?[-?][^}]*)?\}$|\$\{?PATH\b/;

/** Only a shell replaces `$NAME`. A variable that a command names may be meant for `eval`, and an argument for `sh -c`. */
export function variableWarnings(spec: Spec): Problem[] {
  return containersOf(spec).flatMap(({ command = [], args = [], env }, index) => {
    const at = containerPath(index);
    const inEnv = Object.entries(env)
      .filter(([, value]) => OWN_VARIABLE.test(value) || SUBSTITUTION.test(value))
      .filter(([name]) => ![command, args].flat().some((one) => one.includes(name)))
      .map(([name]) => ({
        path: [...at, 'env', name],
        text: 'is set as it is written: no $NAME in it is replaced. Write the value itself, use `secrets`, or set it in the command line',
      }));
    const key = args.length > 0 ? 'args' : 'command';
    const items = typeof command === 'string' ? [] : [...command, ...args];
    const variable = items.map((one) => OWN_VARIABLE.exec(one)?.[0]).find((one) => one !== undefined);
    if (variable === undefined || items.some((one) => /^-[a-z]*c$/.test(one))) return inEnv;
    const text = `is a list, which no shell reads, so $${variable.replace(/^\W+/, '')} is not replaced. Write \`command\` as one line`;
    return [...inEnv, { path: [...at, key], text }];
  });
}
