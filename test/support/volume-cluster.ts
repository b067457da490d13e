import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { isGate } from '../../lib/agent/data/volumes/gates.js';
import { main } from '../../lib/interfaces/cli/index.js';
import type { StoredVolume } from '../../lib/client/index.js';
import { systemPorts } from '../../lib/client/internal/index.js';
import type { ServiceInput } from '../../lib/workloads/spec/index.js';
import { Harness, type Finished } from '../unit/interfaces/cli/harness.js';
import { DevCluster, TEPUI, type DevClusterOptions } from './dev-cluster.js';
import { eventually } from './eventually.js';

export const TIMEOUT_MS = 90_000;

/** A dev cluster with stateful services, whose volumes a test can look into. */
export class VolumeCluster extends DevCluster {
  protected override async setUp(options: DevClusterOptions): Promise<void> {
    await super.setUp(options);
    await eventually(async () => (await this.operator.agents()).items.length === options.agents, TIMEOUT_MS);
  }

  /** Runs a CLI command inside the test's process. With `answer`, it acts as if a user typed that at a prompt. */
  async tepui(line: string, answer?: string): Promise<Finished> {
    const harness = new Harness();
    Object.assign(harness.env, this.env, { TEPUI_TIMEOUT: '60' });
    const ask = (question: string): Promise<string> | null =>
      answer === undefined ? null : (harness.io.err(question), Promise.resolve(answer));
    const exitCode = await main(line.split(' '), { ...harness.io, ports: systemPorts, ask });
    return { exitCode, out: harness.out, err: harness.err };
  }

  async succeeds(line: string, answer?: string): Promise<Finished> {
    const finished = await this.tepui(line, answer);
    assert.equal(finished.exitCode, 0, finished.out + finished.err);
    return finished;
  }

  /** Runs a CLI command as a separate process, with `input` on its standard input, and collects its output. */
  async piped(
    line: string,
    input: Buffer = Buffer.alloc(0),
  ): Promise<{ code: number | null; out: Buffer; err: string }> {
    const env = { ...process.env, ...this.env, TEPUI_TIMEOUT: '60' };
    const child = spawn(process.execPath, [TEPUI, ...line.split(' ')], { env });
    child.stdin.on('error', () => {}).end(input);
    const [out, err] = await Promise.all([buffer(child.stdout), text(child.stderr), once(child, 'exit')]);
    return { code: child.exitCode, out, err };
  }

  /** Deploys a service with the volume `data`, and resolves once it is healthy. */
  async deploy(name: string, command: string, more: Partial<ServiceInput> = {}): Promise<void> {
    const spec = { name, command, cpus: 0.1, mem: 32, role: 'db', volumes: [{ path: 'data', size: 100 }] };
    await this.operator.services.apply([{ ...spec, drainDelay: 0, update: { stableFor: 0.1 }, ...more }]);
    await this.healthy(name);
  }

  async healthy(name: string): Promise<void> {
    await eventually(async () => (await this.operator.services.get(name)).state === 'healthy', TIMEOUT_MS);
  }

  async stopService(name: string): Promise<void> {
    await this.operator.services.scale(name, 0);
    await eventually(async () => !(await this.volumeOf(name)).inUse, TIMEOUT_MS);
  }

  async volumeOf(service: string, ordinal = 0): Promise<StoredVolume> {
    return (await this.operator.volumeData.list({ service })).find((one) => one.ordinal === ordinal)!;
  }

  /** Returns the agents' directories for the service's volumes, including staging directories. */
  directories(service: string): string[] {
    const below = (parent: string): string[] =>
      fs.existsSync(parent) ? fs.readdirSync(parent).map((name) => path.join(parent, name)) : [];
    return this.announcement.agents
      .flatMap(({ id }) => below(path.join(this.dir, id, 'volumes')).flatMap(below))
      .filter((one) => path.basename(one).startsWith(`${service}-`));
  }

  /** Returns the path of a file in the volume that the instance has now. */
  async file(service: string, name: string, ordinal = 0): Promise<string> {
    const { id, agentId } = await this.volumeOf(service, ordinal);
    const own = this.directories(service).find(
      (one) => one.includes(`/${agentId}/${id}@`) && /@\d+(?:\.gate)?$/.test(one),
    );
    return path.join(own!, isGate(own!) ? 'data' : '', name);
  }
}
