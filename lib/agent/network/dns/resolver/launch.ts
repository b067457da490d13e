import { spawn, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { LIFELINE_VARIABLE } from '../../../common/lifeline.js';
import { CONFIG_VARIABLE, type ResolverLaunch } from './protocol.js';

const PROGRAM = new URL('../../../../../../bin/bundle/resolver.js', import.meta.url);
/** A small young generation keeps the resolver's memory small. */
const NODE_FLAGS = ['--max-semi-space-size=1'];

/** Returns the resolver's command. The data directory is an argument only so that `ps` shows whose resolver it is. */
export function resolverLaunch(dataDir: string, config: string): ResolverLaunch {
  return {
    program: process.execPath,
    args: [...NODE_FLAGS, fileURLToPath(PROGRAM), dataDir],
    env: { [CONFIG_VARIABLE]: config },
  };
}

export interface ResolverInheritance {
  readonly dataDir: string;
  readonly outputFd: number;
  readonly lifelineFd: number | undefined;
  /** Whether the new resolver replaces this process. It then gets an IPC channel, over which it takes the sockets. */
  readonly isSuccessor?: true;
}

/** Starts a resolver in its own session, so that it outlives this process and gets no signals from its terminal. */
export function spawnResolver(
  { program, args, env }: ResolverLaunch,
  { dataDir, outputFd, lifelineFd, isSuccessor }: ResolverInheritance,
): ChildProcess {
  return spawn(program, args, {
    cwd: dataDir,
    detached: true,
    env: { ...env, ...(lifelineFd !== undefined && { [LIFELINE_VARIABLE]: '3' }) },
    stdio: ['ignore', outputFd, outputFd, lifelineFd ?? 'ignore', isSuccessor ? 'ipc' : 'ignore'],
  });
}
