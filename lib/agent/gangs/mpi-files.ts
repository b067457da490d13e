// What a rank of an MPI job finds in its sandbox and environment. Nothing here is secret.
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { shellQuote } from '../../base/primitives/index.js';
import type { api } from '../../protocol/wire/index.js';
import { isLoopback } from '../network/layout.js';
import { EXEC_SCRIPT, HIDDEN_PREFIX, HIDDEN_VARIABLES } from './launcher/workplace.js';

/** The directory of the launcher and the host files, relative to the sandbox. */
const DIRECTORY = '.tepui-mpi';
const PROGRAM = fileURLToPath(new URL('./launcher/', import.meta.url));
/** How many ranks `mpirun` launches at once. Each launch runs a Node process in rank 0 until Open MPI's daemon detaches. */
const LAUNCHES_AT_ONCE = '4';

/**
 * The variables for a job whose ranks all have loopback addresses. Open MPI skips loopback by default, so it would fail
 * on a host without a network, or listen on other addresses than the agents.
 */
const ON_LOOPBACK = {
  OMPI_MCA_btl_tcp_if_include: 'lo',
  OMPI_MCA_oob_tcp_if_include: 'lo',
} as const;

/**
 * Returns a rank's name in the host file. It is not an address or a real host name, because `mpirun` merges the entries
 * that it takes for its own host, and would start their slots in rank 0.
 */
export function rankName(rank: number): string {
  return rank === 0 ? 'localhost' : `rank${rank}`;
}

export interface MpiPaths {
  /** All three fields hold paths as the task sees them. */
  readonly sandbox: string;
  readonly credential: string;
  readonly node: readonly string[];
}

/** Returns the files for the sandbox. They include a copy of the launcher, so that an agent upgrade changes nothing in a task. */
export function mpiFiles({ count, slots }: api.MpiRelease, paths: MpiPaths): api.RewriteCallFile[] {
  const file = (name: string, content: string, executable = false): api.RewriteCallFile => ({
    path: path.join(DIRECTORY, name),
    content: Buffer.from(content),
    executable,
  });
  const names = Array.from({ length: count }, (_, rank) => rankName(rank));
  const program = fs.readdirSync(PROGRAM).filter((name) => name.endsWith('.js'));
  return [
    file('hostfile', names.map((name) => `${name} slots=${slots}\n`).join('')),
    file('hostfile.hydra', names.map((name) => `${name}:${slots}\n`).join('')),
    // Hydra fails if a rank lacks the directory of `mpirun`, so keep the directory that the launcher has chosen.
    file('hydra.conf', '-wdir /proc/self/cwd\n'),
    file('launch', launchScript(paths), true),
    file('exec', EXEC_SCRIPT, true),
    file('package.json', '{"type":"module"}\n'),
    ...program.map((name) => file(name, fs.readFileSync(path.join(PROGRAM, name), 'utf8'))),
  ];
}

function launchScript({ sandbox, credential, node }: MpiPaths): string {
  const hidden = HIDDEN_VARIABLES.map((name) => `${HIDDEN_PREFIX}${name}=$${name} ${name}=`);
  // Each of Node's threads counts towards the task's limits on processes.
  const argv = [...node, '--v8-pool-size=1', path.join(sandbox, DIRECTORY, 'main.js'), credential];
  return `#!/bin/sh\n${hidden.join(' ')} exec ${argv.map((word) => shellQuote(word)).join(' ')} "$@"\n`;
}

/** Returns the variables for Open MPI up to 4 (OMPI_MCA), Open MPI 5 (PRTE_MCA), and MPICH (HYDRA). */
export function mpiVariables(
  { rank, peers }: api.MpiRelease,
  sandbox: string,
  graceSeconds: number,
): Record<string, string> {
  const launcher = path.join(sandbox, DIRECTORY, 'launch');
  const hostfile = path.join(sandbox, DIRECTORY, 'hostfile');
  const common = { TEPUI_MPI_LAUNCHER: launcher, TEPUI_MPI_HOSTFILE: hostfile };
  if (rank !== 0) return common;
  return {
    ...common,
    ...(peers.every(({ address }) => isLoopback(address)) && ON_LOOPBACK),
    OMPI_MCA_orte_default_hostfile: hostfile,
    OMPI_MCA_plm_rsh_agent: launcher,
    // Only rank 0 has the credential to launch, so daemons must not start other daemons.
    OMPI_MCA_plm_rsh_no_tree_spawn: '1',
    OMPI_MCA_plm_rsh_num_concurrent: LAUNCHES_AT_ONCE,
    // A daemon that fails after it has detached reports nothing, so `mpirun` needs a timeout.
    OMPI_MCA_orte_startup_timeout: '600',
    // When a job stops, `mpirun` kills its processes after twice this time.
    OMPI_MCA_odls_base_sigkill_timeout: String(Math.floor(graceSeconds / 2)),
    OMPI_MCA_if_base_do_not_resolve: '1',
    // With binding, all tasks on a host would bind to the same first cores.
    OMPI_MCA_hwloc_base_binding_policy: 'none',
    // Allow root, since the job's spec has chosen the user.
    OMPI_ALLOW_RUN_AS_ROOT: '1',
    OMPI_ALLOW_RUN_AS_ROOT_CONFIRM: '1',
    PRTE_MCA_prte_default_hostfile: hostfile,
    PRTE_MCA_plm_ssh_agent: launcher,
    PRTE_MCA_plm_ssh_no_tree_spawn: '1',
    PRTE_MCA_plm_ssh_num_concurrent: LAUNCHES_AT_ONCE,
    PRTE_MCA_hwloc_default_binding_policy: 'none',
    HYDRA_HOST_FILE: `${hostfile}.hydra`,
    HYDRA_CONFIG_FILE: path.join(sandbox, DIRECTORY, 'hydra.conf'),
    // By default Hydra would replace each rank's variables, including CUDA_VISIBLE_DEVICES, with those of rank 0.
    HYDRA_ENV: 'none',
    HYDRA_LAUNCHER: 'ssh',
    HYDRA_LAUNCHER_EXEC: launcher,
  };
}
