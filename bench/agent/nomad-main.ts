// Run by main.ts in a network namespace of its own: `nomad-main.js NOMAD TASKS`. Prints the milliseconds that the tasks took.
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { networkInterfaces } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { removeCgroup } from '../../lib/agent/platform/cgroup-files.js';
import { eventually } from '../../test/support/eventually.js';
import { tempFolder } from '../../test/support/temp-folder.js';

const [nomad = '', tasks] = process.argv.slice(2);
const PORT = 4646;
const LIMIT_MS = 600_000;
const POLL_MS = 100;
const CGROUP_PARENT = `nomad-bench-${process.pid}`;
/** These would ask a cloud's metadata service, Consul or Vault. */
const DENIED = 'env_aws,env_gce,env_azure,env_digitalocean,consul,vault';
const folder = tempFolder();

function common(name: string, port: number): string {
  return `
    name = "${name}"
    data_dir = "${path.join(folder.path, name)}"
    bind_addr = "127.0.0.1"
    disable_update_check = true
    ports { http = ${port}, rpc = ${port + 1}, serf = ${port + 2} }
    advertise { http = "127.0.0.1", rpc = "127.0.0.1", serf = "127.0.0.1" }
    consul { auto_advertise = false, server_auto_join = false, client_auto_join = false }`;
}

/** Nomad gets room for all tasks at once, collects no garbage meanwhile, and creates no cgroups for them. */
const CLIENT = `
  client {
    enabled = true
    servers = ["127.0.0.1:${PORT + 1}"]
    network_interface = "lo"
    cgroup_parent = "/${CGROUP_PARENT}"
    cpu_total_compute = 1000000
    memory_total_mb = 1000000
    gc_max_allocs = 100000
    gc_disk_usage_threshold = 100
    options { "fingerprint.denylist" = "${DENIED}", "driver.allowlist" = "raw_exec" }
  }
  plugin "raw_exec" { config { enabled = true, no_cgroups = true } }`;

function start(name: string, port: number, role: string): ChildProcess {
  const file = path.join(folder.path, `${name}.hcl`);
  fs.writeFileSync(file, `${common(name, port)}\n${role}\n`);
  const log = fs.openSync(path.join(folder.path, 'log'), 'a');
  // Docker's socket is a file, which a network namespace does not hide.
  const env = { PATH: process.env['PATH'], DOCKER_HOST: `unix://${folder.path}/no-docker` };
  return spawn(nomad, ['agent', '-config', file], { env, stdio: ['ignore', log, log] });
}

async function call<T>(route: string, body?: object): Promise<T> {
  const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(`http://127.0.0.1:${PORT}/v1/${route}`, request);
  if (!response.ok) throw new Error(`Nomad answered ${route} with ${await response.text()}`);
  return (await response.json()) as T;
}

async function runJob(id: string, count: number): Promise<number> {
  const task = {
    Name: 'true',
    Driver: 'raw_exec',
    Config: { command: '/bin/true' },
    Resources: { CPU: 100, MemoryMB: 32 },
    LogConfig: { MaxFiles: 1, MaxFileSizeMB: 1 },
  };
  const group = { Name: 'g', Count: count, Tasks: [task], EphemeralDisk: { SizeMB: 10 } };
  const startedMs = performance.now();
  await call('jobs', { Job: { ID: id, Type: 'batch', Datacenters: ['dc1'], TaskGroups: [group] } });
  while (performance.now() - startedMs < LIMIT_MS) {
    const { Summary } = await call<{ Summary: { g: { Complete: number; Failed: number } } }>(
      `job/${id}/summary`,
    );
    if (Summary.g.Failed > 0) throw new Error('a task of Nomad failed');
    if (Summary.g.Complete >= count) return performance.now() - startedMs;
    await pause(POLL_MS);
  }
  throw new Error(`Nomad did not run ${count} tasks within ${LIMIT_MS} ms`);
}

async function readyClients(): Promise<number> {
  await pause(POLL_MS);
  const nodes = await call<{ Status: string; Drivers: { raw_exec?: { Healthy: boolean } } }[]>('nodes');
  return nodes.filter(({ Status, Drivers }) => Status === 'ready' && Drivers.raw_exec?.Healthy).length;
}

if (Object.keys(networkInterfaces()).length > 0) throw new Error('start this with npm run bench:agent');
execFileSync('ip', ['link', 'set', 'lo', 'up']);
const agents = [
  start('server', PORT, 'server { enabled = true, bootstrap_expect = 1 }'),
  start('client1', PORT + 10, CLIENT),
  start('client2', PORT + 20, CLIENT),
];
const exits = agents.map((agent) => once(agent, 'exit'));
try {
  const hasExited = (): boolean => agents.some(({ exitCode }) => exitCode !== null);
  await eventually(async () => hasExited() || (await readyClients()) === 2, 120_000, 'two clients are ready');
  if (hasExited()) throw new Error('Nomad has exited');
  await runJob('warm-up', 4);
  console.log(await runJob('measured', Number(tasks)));
} catch (error) {
  console.error(fs.readFileSync(path.join(folder.path, 'log'), 'utf8').slice(-4000));
  throw error;
} finally {
  for (const agent of agents) agent.kill('SIGKILL');
  await Promise.all(exits);
  // Nomad mounts a tmpfs for each task, in the mount namespace of this process.
  const mounts = fs.readFileSync('/proc/self/mounts', 'utf8').split(/\s/);
  for (const mount of mounts.filter((one) => one.startsWith(folder.path)))
    execFileSync('umount', ['-l', mount]);
  for (const hierarchy of ['.', 'cpuset'])
    removeCgroup(path.join('/sys/fs/cgroup', hierarchy, CGROUP_PARENT));
  folder.remove();
}
