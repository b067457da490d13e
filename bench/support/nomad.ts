// A Nomad server and two clients, in namespaces of their own.
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { networkInterfaces } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { removeCgroup } from '../../lib/agent/common/platform/cgroup-files.js';
import { condaPackage } from '../../test/compat/frameworks/install.js';
import { eventually } from '../../test/support/eventually.js';
import { tempDirectory } from '../../test/support/temp-directory.js';

const PORT = 4646;
export const NOMAD_ADDRESS = `http://127.0.0.1:${PORT}`;
const POLL_MS = 100;
export const NOMAD_VERSION = '1.11.3';
/** What Nomad creates under cgroups v1 and v2. */
const CGROUPS = ['freezer/nomad', 'memory/nomad', 'cpu/nomad', 'cpuset/nomad', 'nomad.slice'].map((name) =>
  path.join('/sys/fs/cgroup', name),
);
/** These would ask a cloud's metadata service, Consul or Vault. */
const DENIED = 'env_aws,env_gce,env_azure,env_digitalocean,consul,vault';

function common(directory: string, name: string, port: number): string {
  return `
    name = "${name}"
    data_dir = "${path.join(directory, name)}"
    bind_addr = "127.0.0.1"
    disable_update_check = true
    ports { http = ${port}, rpc = ${port + 1}, serf = ${port + 2} }
    advertise { http = "127.0.0.1", rpc = "127.0.0.1", serf = "127.0.0.1" }
    consul { auto_advertise = false, server_auto_join = false, client_auto_join = false }`;
}

/** Nomad gets capacity for all tasks at once, and collects no garbage meanwhile. */
const CLIENT = `
  client {
    enabled = true
    servers = ["127.0.0.1:${PORT + 1}"]
    network_interface = "lo"
    cpu_total_compute = 1000000
    memory_total_mb = 1000000
    gc_max_allocs = 100000
    gc_disk_usage_threshold = 100
    options { "fingerprint.denylist" = "${DENIED}", "driver.allowlist" = "raw_exec" }
  }
  plugin "raw_exec" { config { enabled = true } }`;

function start(nomad: string, directory: string, name: string, port: number, role: string): ChildProcess {
  const file = path.join(directory, `${name}.hcl`);
  fs.writeFileSync(file, `${common(directory, name, port)}\n${role}\n`);
  const log = fs.openSync(path.join(directory, 'log'), 'a');
  // Docker's socket is a file, which a network namespace does not hide.
  const env = { PATH: process.env['PATH'], DOCKER_HOST: `unix://${directory}/no-docker` };
  return spawn(nomad, ['agent', '-config', file], { env, stdio: ['ignore', log, log] });
}

export async function call<T>(route: string, body?: object): Promise<T> {
  const request = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(`${NOMAD_ADDRESS}/v1/${route}`, request);
  if (!response.ok) throw new Error(`Nomad answered ${route} with ${await response.text()}`);
  return (await response.json()) as T;
}

async function readyClients(): Promise<number> {
  await pause(POLL_MS);
  const nodes = await call<{ Status: string; Drivers: { raw_exec?: { Healthy: boolean } } }[]>('nodes');
  return nodes.filter(({ Status, Drivers }) => Status === 'ready' && Drivers.raw_exec?.Healthy).length;
}

/** Runs `main.js NOMAD ...args` in new namespaces, and returns what it printed. Needs root. */
export function runBesideNomad(main: string, args: readonly string[]): string {
  const taken = CGROUPS.find((cgroup) => fs.existsSync(cgroup));
  if (taken !== undefined) throw new Error(`${taken} belongs to another Nomad. Use a host without one.`);
  const nomad = path.join(condaPackage(`nomad=${NOMAD_VERSION}`), 'nomad');
  // The pid namespace takes Nomad's helper processes with it.
  const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const command = [...namespaces, process.execPath, main, nomad, ...args];
  try {
    return execFileSync('unshare', command, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
  } finally {
    for (const cgroup of CGROUPS) removeCgroup(cgroup);
  }
}

/** For the program that `runBesideNomad` starts. */
export async function withNomad<T>(nomad: string, measure: () => Promise<T>): Promise<T> {
  if (Object.keys(networkInterfaces()).length > 0)
    throw new Error('this needs a network namespace of its own');
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  const directory = tempDirectory();
  const agents = [
    start(nomad, directory.path, 'server', PORT, 'server { enabled = true, bootstrap_expect = 1 }'),
    start(nomad, directory.path, 'client1', PORT + 10, CLIENT),
    start(nomad, directory.path, 'client2', PORT + 20, CLIENT),
  ];
  const exits = agents.map((agent) => once(agent, 'exit'));
  try {
    const hasExited = (): boolean => agents.some(({ exitCode }) => exitCode !== null);
    await eventually(
      async () => hasExited() || (await readyClients()) === 2,
      120_000,
      'two clients are ready',
    );
    if (hasExited()) throw new Error('Nomad has exited');
    return await measure();
  } catch (error) {
    console.error(fs.readFileSync(path.join(directory.path, 'log'), 'utf8').slice(-4000));
    throw error;
  } finally {
    for (const agent of agents) agent.kill('SIGKILL');
    await Promise.all(exits);
    // Nomad mounts a tmpfs for each task, in the mount namespace of this process.
    const mounts = fs.readFileSync('/proc/self/mounts', 'utf8').split(/\s/);
    for (const mount of mounts.filter((one) => one.startsWith(directory.path)))
      execFileSync('umount', ['-l', mount]);
    directory.remove();
  }
}
