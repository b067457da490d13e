import path from 'node:path';
import { Option, type Command } from 'commander';
import { UNITS, TepuiError } from '../../../base/primitives/index.js';
import { imageReferenceOf } from '../../../protocol/wire/index.js';
import {
  addClientFlags,
  collect,
  positive,
  wholeNumber,
  type ClientFlags,
  type Context,
  type CommandRunner,
} from '../context.js';
import type { GangFlags } from '../gangs/job-spec.js';
import { RunDownloads, type DownloadFlags } from '../run/download.js';
import { InstanceRunner, type RunProgram, type CommandRunSpec } from '../run/runner.js';
import { pairsOf, scalarsOf, type ResourceFlags } from '../run/task-flags.js';
import { gitIgnoredOption, type UploadFlags } from '../upload/flag.js';

interface RunFlags extends ClientFlags, GangFlags, ResourceFlags, UploadFlags, DownloadFlags {
  readonly gang?: boolean;
  readonly retries?: string;
  readonly output: boolean;
  readonly instances: string;
  readonly cpus: string;
  readonly mem?: string;
  readonly ports: string;
  readonly env?: readonly string[];
  readonly secret?: readonly string[];
  readonly role: string;
  readonly volume?: readonly string[];
  readonly user?: string;
  readonly image?: string;
  readonly like?: string;
  readonly tty?: boolean;
}

export function addRun(program: Command, run: CommandRunner): void {
  const command = program
    .command('run')
    .description('Run a command as tasks and wait for them to finish, across failovers')
    .argument(
      '[command...]',
      'the program and its arguments, after --; they are not passed to a shell. Optional with --image',
    )
    .option(
      '--name <name>',
      'the tasks are named NAME-0, NAME-1, … (default: the name of the program or image); with --gang, the name of the job',
    )
    .option('--image <reference>', "run in this container image; a command replaces the image's entrypoint")
    .option(
      '--upload <directory>',
      'send this directory along, and start the command in it; at most 4 GiB by default, or with --gang 32 MiB compressed; without .git, .env and what .tepuiignore names',
    )
    .addOption(gitIgnoredOption())
    .option(
      '--download <path>',
      'bring this file or directory back from each task that succeeds, or from rank 0 of a gang; repeatable',
      collect,
    )
    .option(
      '--download-to <directory>',
      'where downloads go, replacing files of the same name; with several tasks, into NAME-0, NAME-1, … below it (default: .)',
    )
    .option(
      '--publish <port>',
      'with --image: use a bridge network, and map a port of the agent to this TCP port; repeatable',
      collect,
    )
    .option(
      '--no-output',
      'show neither the output of a single instance or a gang, nor the end of the stderr of failed ones',
    )
    .option('--instances <count>', 'the number of tasks', '1')
    .option(
      '--gang',
      'start all instances together or none, as a one-off job. Each has RANK, WORLD_SIZE, MASTER_ADDR and MASTER_PORT, and its output is prefixed by rank. If one fails, all are stopped, and its exit status is that of this command',
    )
    .option(
      '--mpi',
      'with --gang: only rank 0 runs the command, such as mpirun, which gets a host file and starts its processes in all ranks without SSH',
    )
    .option(
      '--host-network',
      "with --mpi: the ranks use their agents' network, where whoever reaches them can run code in them",
    )
    .option(
      '--within <field>',
      'with --gang: all ranks run on agents with one value of this field, such as rack or @zone',
    )
    .option(
      '--time-limit <duration>',
      'with --gang: an attempt that runs longer is stopped, and counts as failed',
    )
    .option('--cpus <number>', 'CPUs for each task', '0.1')
    .option(
      '--mem <size>',
      'memory for each task, such as 512M; a number is megabytes (default: 32, or 128 with --gang)',
    )
    .option('--gpus <count>', 'GPUs for each task')
    .option('--ports <count>', 'ports for each instance, which finds them in $PORT0, $PORT1, …', '0')
    .option(
      '--resource <name=amount>',
      'another scalar resource for each instance, such as disk=512; repeatable',
      collect,
    )
    .option('--env <name=value>', 'an environment variable of each instance; repeatable', collect)
    .option('--secret <name=secret>', 'a variable whose value is a stored secret; repeatable', collect)
    .option('--role <role>', 'the role to which the resources are allocated', '*')
    .option('--volume <id>', 'a persistent volume of the role for each instance; repeatable', collect)
    .option(
      '--retries <count>',
      'how often to relaunch a task that failed or was lost, or the whole gang (default: 0)',
    )
    .option(
      '--user <name>',
      "the user to run as on agents that run as root (default: the image's, your user if a policy allows it, or your team's)",
    );
  const others = command.options
    .map((one) => one.attributeName())
    .filter((name) => name !== 'env' && name !== 'user');
  command
    .addOption(
      new Option(
        '--like <service>',
        "run once in a new container with this service's or job's image, entrypoint, variables, volumes and networks, and exit with the command's status; goes with --env, --user and --tty",
      ).conflicts(others),
    )
    .option('-t, --tty', 'with --like: give the command a terminal');
  addClientFlags(command).action((argv: string[], flags: RunFlags) =>
    run(flags, async (context) => {
      if (flags.like !== undefined) return runLikeService(context, flags.like, argv);
      if (flags.tty === true) throw new TepuiError('USAGE', '--tty needs --like');
      const spec = specOf(context, argv);
      const downloads = new RunDownloads(context, flags);
      if (flags.gang === true) return runGang(context, spec, downloads);
      refuseGangFlags(flags);
      await context.findCluster('masters');
      if (flags.upload === undefined) return new InstanceRunner(context, spec, downloads).run();
      const { withTaskUpload } = await import('../upload/upload.js');
      return withTaskUpload(context, flags.upload, (upload) =>
        new InstanceRunner(context, { ...spec, upload }, downloads).run(),
      );
    }),
  );
}

async function runLikeService(
  context: Context<RunFlags>,
  service: string,
  command: readonly string[],
): Promise<number> {
  const { env, user, tty = false } = context.flags;
  if (command.length === 0) throw new TepuiError('USAGE', '--like needs a command, as in `-- sh`');
  if (context.json) throw new TepuiError('USAGE', "--like has no --json: it prints the command's own output");
  const run = { service, command, env: Object.fromEntries(pairsOf('--env', env)), user, tty };
  const { runLike } = await import('../run/like.js');
  await context.findCluster('masters');
  return runLike(context, run);
}

async function runGang(
  context: Context<RunFlags>,
  spec: CommandRunSpec,
  downloads: RunDownloads,
): Promise<number> {
  const { flags } = context;
  const [{ gangJob }, { GangRunner }] = await Promise.all([
    import('../gangs/job-spec.js'),
    import('../gangs/runner.js'),
  ]);
  const runner = new GangRunner(
    context,
    gangJob(spec, flags),
    downloads,
    spec.output !== 'none',
    flags.user === undefined,
  );
  await context.findCluster('masters');
  if (flags.upload === undefined) return runner.run();
  const { withJobUpload } = await import('../upload/upload.js');
  return withJobUpload(
    context,
    flags.upload,
    (upload) => runner.run(upload),
    () => runner.leavesJob,
  );
}

function refuseGangFlags({ mpi, hostNetwork, within, timeLimit }: RunFlags): void {
  for (const [flag, value] of Object.entries({
    '--mpi': mpi,
    '--host-network': hostNetwork,
    '--within': within,
    '--time-limit': timeLimit,
  }))
    if (value !== undefined) throw new TepuiError('USAGE', `${flag} needs --gang`);
}

/** The characters that ids may hold. The length leaves space for the number behind the name. */
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,199}$/;
const MOST_INSTANCES = 10_000;
const MOST_RUN_PORTS = 1000;

function nameOf(program: string): string {
  const name = path.basename(program).replaceAll(/[^\w.-]/g, '-');
  return NAME.test(name) ? name : 'run';
}

function programOf({ image, publish, user }: RunFlags, [file, ...args]: readonly string[]): RunProgram {
  if (file === '' || (file ?? image) === undefined)
    throw new TepuiError('USAGE', 'no command given after --');
  if (image === undefined) {
    if (publish !== undefined)
      throw new TepuiError('USAGE', '--publish needs --image; without one, use --ports');
    return { command: [file!, ...args] };
  }
  if (imageReferenceOf(image) === null)
    throw new TepuiError(
      'USAGE',
      `--image "${image}" must be [REGISTRY/]NAME[:TAG][@sha256:DIGEST], with NAME in lower case`,
    );
  const containerPorts = publish?.map((port) => wholeNumber('--publish', port, 1));
  if (containerPorts?.some((port) => port > 65_535))
    throw new TepuiError('USAGE', '--publish takes ports up to 65535');
  return {
    image,
    ...(file === undefined ? {} : { command: [file, ...args] }),
    ...(containerPorts === undefined ? {} : { containerPorts }),
    ...(user === undefined ? {} : { user }),
  };
}

function specOf({ flags }: Context<RunFlags>, argv: readonly string[]): CommandRunSpec {
  const program = programOf(flags, argv);
  const name = flags.name ?? nameOf(argv[0] ?? imageReferenceOf(flags.image ?? '')?.path ?? '');
  if (!NAME.test(name)) {
    throw new TepuiError(
      'USAGE',
      `--name "${name}" must be letters, digits, ".", "_" or "-", at most 200 characters`,
    );
  }
  const instances = wholeNumber('--instances', flags.instances, 1);
  if (instances > MOST_INSTANCES) {
    throw new TepuiError('USAGE', `--instances ${instances} is above the limit of ${MOST_INSTANCES}`);
  }
  const portCount = Math.max(wholeNumber('--ports', flags.ports, 0), flags.publish?.length ?? 0);
  if (portCount > MOST_RUN_PORTS)
    throw new TepuiError('USAGE', `--ports ${portCount} is above ${MOST_RUN_PORTS}`);
  if (flags.role === '') throw new TepuiError('USAGE', '--role must not be empty');
  return {
    name,
    output: !flags.output || flags.json === true ? 'none' : instances === 1 ? 'all' : 'failures',
    instances,
    cpus: positive('--cpus', flags.cpus, UNITS.cpus),
    memMb: positive('--mem', flags.mem ?? (flags.gang === true ? '128' : '32'), UNITS.megabytes),
    scalars: scalarsOf(flags),
    portCount,
    env: Object.fromEntries(pairsOf('--env', flags.env)),
    secrets: Object.fromEntries(pairsOf('--secret', flags.secret)),
    role: flags.role,
    volumes: [...new Set(flags.volume)],
    retries: wholeNumber('--retries', flags.retries ?? '0', 0),
    ...(flags.user === undefined ? {} : { user: flags.user }),
    program,
  };
}
