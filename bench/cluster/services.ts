// The tasks as instances of services, which the leader's orchestrator places and launches.
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { TASK } from './frameworks.js';

interface Deployment {
  /** A `bin/tepui`. */
  readonly program: string;
  readonly services: number;
  readonly tasks: number;
  readonly limitSeconds: number;
}

/** Runs `tepui apply`, which returns when every deployment is complete. */
export async function deployServices(address: string, deployment: Deployment): Promise<void> {
  const { program, services, tasks, limitSeconds } = deployment;
  const specs = Array.from({ length: services }, (_, i) => ({
    name: `s${i}`,
    command: `sleep ${600 + i}`,
    instances: Math.floor((tasks + i) / services),
    cpus: TASK.cpus,
    mem: TASK.memMb,
  }));
  const applying = promisify(execFile)(
    'sh',
    [program, 'apply', '-f', '-', '--masters', address, '--timeout', `${limitSeconds}s`],
    { timeout: 1000 * limitSeconds, maxBuffer: Infinity },
  );
  applying.child.stdin!.end(specs.map((spec) => JSON.stringify(spec)).join('\n---\n'));
  await applying;
}
