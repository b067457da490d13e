/** Finds the commands and variables that were written for Docker or a shell, and mean something else here. */
import type { KeyPath, Problem } from '../../base/documents/index.js';
import type { ContainerSpec } from './container.js';
import { MARATHON_ANNOTATION } from './marathon/environment.js';
import type { Spec } from './parse.js';
import { findOperator, portVariablesRead, startsShell } from './shell.js';
import { containerPath, containersOf, portVariable } from './views.js';

type Command = string | readonly string[];

function eachCommand(
  spec: Spec,
  check: (command: Command, isEntrypoint: boolean, container: ContainerSpec) => string | false,
): Problem[] {
  return containersOf(spec).flatMap((container, index) => {
    const { command, image, health, ready } = container;
    const checked = (
      one: Command | undefined,
      at: KeyPath,
      isEntrypoint = false,
      key = 'command',
    ): Problem[] => {
      const text = one !== undefined && check(one, isEntrypoint, container);
      return text === false ? [] : [{ path: [...containerPath(index), ...at, key], text }];
    };
    return [
      ...checked(command, [], image !== undefined),
      ...checked(
        spec.kind === 'job' ? spec.gang?.rankZeroCommand : undefined,
        ['gang'],
        image !== undefined,
        'rankZeroCommand',
      ),
      ...checked(health?.command, ['health']),
      ...checked(ready?.command, ['ready']),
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

/** Warns of shell operators in commands that no shell reads, and of port variables that the spec does not set. */
export function shellWarnings(spec: Spec): Problem[] {
  const inCommands = eachCommand(spec, (command, _, container) => {
    if (typeof command === 'string') return unsetPort(spec, container, command);
    return startsShell(command) ? unsetPort(spec, container, command.join('\n')) : strayOperator(command);
  });
  const inArgs = containersOf(spec).flatMap(({ args = [] }, index) => {
    // Skip arguments that begin with -c, since the entrypoint is then probably a shell.
    const text = args[0] !== '-c' && strayOperator(args);
    return text === false ? [] : { path: [...containerPath(index), 'args'], text };
  });
  return [...inCommands, ...inArgs];
}

function strayOperator(items: readonly string[]): string | false {
  const operator = findOperator(items);
  return (
    operator !== undefined &&
    `is a list, which no shell reads, so the program gets ${operator} as an argument. Write \`command\` as one line`
  );
}

function unsetPort(
  spec: Spec,
  { env, envTemplates, secrets, image }: ContainerSpec,
  line: string,
): string | false {
  // If the spec has no ports, the image may well set such a variable itself.
  if (image !== undefined && spec.ports.length === 0) return false;
  const named = spec.ports.map(({ name }) => portVariable(name));
  const given = new Set([...named, ...named.map((_, i) => `PORT${i}`)]);
  if (spec.annotations[MARATHON_ANNOTATION] !== undefined)
    for (const { containerPort, lb } of spec.ports) given.add(`PORT_${containerPort ?? lb?.port}`);
  const unset = portVariablesRead(line).find(
    (name) => !given.has(name) && !Object.hasOwn({ ...env, ...envTemplates, ...secrets }, name),
  );
  if (unset === undefined) return false;
  const known = named.map((name) => `$${name}`).join(', ');
  const remedy = named.length === 0 ? 'Add the port to `ports`' : `The spec's ports are in ${known}`;
  return `reads $${unset}, which the spec does not set. ${remedy}`;
}

/** Returns whether a value has `$NAME`, `${NAME}` or `$(NAME)` for a variable that the container sets. */
function namesVariable(value: string, { env, secrets }: ContainerSpec): boolean {
  return [...value.matchAll(/\$[{(]?(\w+)/g)].some(
    ([, name]) => Object.hasOwn(env, name!) || Object.hasOwn(secrets, name!),
  );
}

/** Matches a reference to one of the variables that Tepui sets for an instance. */
const OWN_VARIABLE = /\$[{(]?(?:PORT(?:\d+|_\w+)?|HOST|TEPUI_\w+|MESOS_SANDBOX)\b/;
const SUBSTITUTION = /^\$\{[A-Z_][A-Z\d_]*(?::?[-?][^}]*)?\}$|\$\{?PATH\b/;

/**
 * Warns of `$NAME` in `env` values and in command lists, where no shell replaces it. It skips a variable that the
 * command names, which may be meant for `eval`, and the arguments of `sh -c`.
 */
export function variableWarnings(spec: Spec): Problem[] {
  return containersOf(spec).flatMap((container, index) => {
    const { command = [], args = [], env } = container;
    const written = [command, args].flat().join(' ');
    const words = new Set(written.match(/\w+/g));
    const expandsAgain = ['eval', 'envsubst', 'sh', 'bash'].some((word) => words.has(word));
    const at = containerPath(index);
    const inEnv = Object.entries(env)
      .filter(([name, value]) =>
        OWN_VARIABLE.test(value) || SUBSTITUTION.test(value)
          ? !words.has(name)
          : namesVariable(value, container) && !(expandsAgain && words.has(name)),
      )
      .map(([name]) => ({
        path: [...at, 'env', name],
        text: 'is set as it is written: no $NAME in it is replaced. Write the value itself, use `secrets`, or set it in the command line',
      }));
    for (const [name, value] of Object.entries(env)) {
      if (/\{\{-?\s*lookups\./.test(value))
        inEnv.push({
          path: [...at, 'env', name],
          text: 'is set as it is written. To have the lookup filled in, move it to `envTemplates`',
        });
    }
    const key = args.length > 0 ? 'args' : 'command';
    const items = typeof command === 'string' ? [] : [...command, ...args];
    const variable = items.map((one) => OWN_VARIABLE.exec(one)?.[0]).find((one) => one !== undefined);
    if (variable === undefined || items.some((one) => /^-[a-z]*c$/.test(one))) return inEnv;
    const text = `is a list, which no shell reads, so $${variable.replace(/^\W+/, '')} is not replaced. Write \`command\` as one line`;
    return [...inEnv, { path: [...at, key], text }];
  });
}
