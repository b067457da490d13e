import fs from 'node:fs';
import path from 'node:path';
import { hasImage, secretUsesOf, type SecretUse } from '../../../protocol/wire/index.js';
import { addEntry, makeRoot, rewriteFile, type ConfinedEntry } from '../../common/confined/index.js';
import type { BindMount, SpawnOrder } from '../supervisor/port.js';
import type { Container, Isolator } from '../isolation/types.js';
import type { Questions } from '../../common/questions.js';
import { askForCredentials, setUpApiAccess } from './api-access.js';
import type { SecretDirectories } from './directories.js';
import { secretReader, variableText } from './values.js';

type Variables = Record<string, string>;

/** The file that stores the secret variables for checks and `exec`, which must work after an agent restart without a master. */
const VARIABLES_FILE = 'variables.json';

/** Gives a container its secrets as variables and files. Their values are in memory only, and only while it runs. */
export class SecretIsolator implements Isolator {
  private readonly questions: Questions;
  private readonly directories: SecretDirectories;
  private readonly owners: WeakSet<Container> = new WeakSet();

  constructor(questions: Questions, directories: SecretDirectories) {
    this.questions = questions;
    this.directories = directories;
  }

  recover(containers: readonly Container[]): void {
    const live = new Map(containers.map((container) => [container.id, container]));
    for (const id of this.directories.list()) {
      const container = live.get(id);
      if (container === undefined) this.directories.remove(id);
      else this.owners.add(container);
    }
  }

  /** The Docker `config.json` with which the container's image is pulled, if a secret holds it. */
  async pullConfigOf(container: Container, signal: AbortSignal): Promise<Buffer | undefined> {
    const use = usesOf(container).find(({ as }) => as.kind === 'pull-config');
    return use && secretReader(this.questions, container, signal)(use.source);
  }

  /** Returns the container's in-memory directory of secrets, if any. Other isolators put files there that may contain secrets. */
  directoryOf(container: Container): string | undefined {
    return this.owners.has(container) ? this.directories.find(container.id) : undefined;
  }

  async prepare(container: Container, order: SpawnOrder, signal: AbortSignal): Promise<SpawnOrder> {
    const read = secretReader(this.questions, container, signal);
    const variables: [string, string][] = [];
    const files: [string, Buffer][] = [];
    for (const { source, as } of usesOf(container)) {
      if (as.kind === 'file') files.push([as.to, await read(source)]);
      else if (as.kind === 'variable') variables.push([as.to, variableText(as.to, await read(source))]);
    }
    const credentials = await askForCredentials(this.questions, container, signal);
    if (variables.length + files.length === 0 && credentials === null) return order;
    const directory = this.directories.create(container.id);
    this.owners.add(container);
    const api = credentials && setUpApiAccess(container, directory, credentials);
    const env = { ...api?.variables, ...Object.fromEntries(variables) };
    fs.writeFileSync(path.join(directory, VARIABLES_FILE), JSON.stringify(env), { mode: 0o400 });
    const mounts = files.flatMap(([to, value], i) => {
      const file = path.join(directory, String(i));
      if (hasImage((container.task ?? container.executor)?.container))
        return [asMount(container, order, file, value, to)];
      asLink(order, file, value, to);
      return [];
    });
    mounts.push(...(api?.mounts ?? []));
    const removal = { file: '/bin/rm', argv: ['rm', '-rf', directory], env: {} };
    return {
      ...withVariables(order, env),
      ...(mounts.length === 0 ? {} : { mounts: [...(order.mounts ?? []), ...mounts] }),
      afterExit: [...(order.afterExit ?? []), removal],
    };
  }

  /** Fetches the latest values of the secrets that the container has as files, in the order of its spec. */
  async readFiles(container: Container, signal: AbortSignal): Promise<Buffer[]> {
    const read = secretReader(this.questions, container, signal, true);
    const values: Buffer[] = [];
    for (const { source, as } of usesOf(container)) if (as.kind === 'file') values.push(await read(source));
    return values;
  }

  /** Writes the values from `readFiles`, and returns whether a file has changed. */
  replaceFiles(container: Container, values: readonly Buffer[]): boolean {
    const directory = this.directoryOf(container);
    if (directory === undefined) return false;
    const inPlace = hasImage(container.task?.container);
    const changes = values.map((value, i) => {
      const { uid, gid, mode: present } = fs.lstatSync(path.join(directory, String(i)));
      const mode = inPlace ? present & 0o777 : 0o400;
      return rewriteFile(directory, String(i), value, { owner: { uid, gid }, mode, inPlace });
    });
    return changes.includes(true);
  }

  enter(container: Container, order: SpawnOrder): SpawnOrder {
    const directory = this.directoryOf(container);
    if (directory === undefined) return order;
    const text = fs.readFileSync(path.join(directory, VARIABLES_FILE), 'utf8');
    return withVariables(order, JSON.parse(text) as Variables);
  }

  destroy(container: Container): void {
    if (this.owners.delete(container)) this.directories.remove(container.id);
  }
}

function usesOf({ task, executor }: Container): SecretUse[] {
  return secretUsesOf(task ?? executor ?? {});
}

/** Fills in the secret variables, which are empty in the order. A variable that already has a value keeps it. */
function withVariables(order: SpawnOrder, variables: Variables): SpawnOrder {
  const unset = Object.entries(variables).filter(([name]) => order.env[name] === '');
  return { ...order, env: { ...order.env, ...Object.fromEntries(unset) } };
}

/**
 * Writes a secret for a bind mount. On the host, only root can reach the file. By default every user in the container
 * may read it, since many images drop privileges.
 */
function asMount(
  { launch }: Container,
  order: SpawnOrder,
  file: string,
  value: Buffer,
  containerPath: string,
): BindMount {
  fs.writeFileSync(file, value);
  const chosen = launch.secret_permissions?.files.find((one) => one.path === containerPath);
  if (chosen !== undefined) fs.chownSync(file, chosen.uid, chosen.gid);
  fs.chmodSync(file, (chosen?.mode ?? 0o444) & 0o777);
  if (!path.isAbsolute(containerPath)) addToSandbox(order, containerPath, 'file');
  return { source: file, target: path.resolve(order.sandbox, containerPath), readOnly: true };
}

/** Writes a secret, and links it into the sandbox. The file API cannot leak it, since it follows no link out of the sandbox. */
function asLink(order: SpawnOrder, file: string, value: Buffer, containerPath: string): void {
  fs.writeFileSync(file, value, { mode: 0o400 });
  giveToUser(order, file);
  fs.chmodSync(path.dirname(file), 0o711);
  addToSandbox(order, containerPath, { linkTo: file });
}

function addToSandbox(order: SpawnOrder, containerPath: string, entry: ConfinedEntry): void {
  makeRoot(order.sandbox, order);
  if (!addEntry(order.sandbox, containerPath, entry))
    throw new Error(`the sandbox already has ${containerPath}; give the secret another container_path`);
}

function giveToUser({ uid, gid }: SpawnOrder, file: string): void {
  if (uid !== undefined && gid !== undefined && process.getuid?.() === 0) fs.chownSync(file, uid, gid);
}
