import path from 'node:path';
import { Command, Option } from 'commander';
import { TepuiError } from '../../base/primitives/index.js';
import {
  DEFAULT_DEV_DIR,
  EXIT,
  addVariableFlags,
  gitIgnoredOption,
  describeError,
  errorJson,
  exitCodeOf,
  type CliIo,
  type AddCommands,
} from '../../interfaces/cli/index.js';
import type { DevSpecs } from '../dev/index.js';
import {
  loadConfig,
  surroundingsOf,
  attributesFlag,
  resourcesFlag,
  agentSchema,
  masterSchema,
  waitForDisks,
  type ProcessKind,
  type Overrides,
} from '../node/config/index.js';
import type { ImportConfigFlags } from '../import/index.js';
import type { AllowFlags } from '../setup/index.js';
import { AGENT_FLAGS, MASTER_FLAGS, SHARED_FLAGS } from './process-flags.js';

interface ProcessFlags {
  readonly config?: string;
  readonly id?: string;
  readonly dataDir?: string;
  readonly logLevel?: string;
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly tlsCa?: string;
}

interface MasterFlags extends ProcessFlags {
  readonly listenGrpc?: string;
  readonly listenPeer?: string;
  readonly listenZookeeper?: string;
  readonly listenHttp?: string;
  readonly advertiseGrpc?: string;
  readonly advertisePeer?: string;
  readonly advertiseZookeeper?: string;
  readonly advertiseHttp?: string;
  readonly insecure?: boolean | string;
  readonly openListeners?: string;
  readonly join?: string;
  readonly onlyWaitForDisks?: boolean;
  readonly masters?: string;
}

interface AgentFlags extends ProcessFlags {
  readonly masters?: string;
  readonly hostname?: string;
  readonly resources?: string;
  readonly attributes?: string;
  readonly listenHttp?: string;
}

interface DevFlags {
  readonly dir: string;
  readonly masters: number;
  readonly agents: number;
  readonly portOffset: number;
  readonly sample: boolean;
  readonly respawn?: boolean;
  readonly json?: boolean;
  readonly fresh?: boolean;
  readonly limits?: boolean;
  readonly secure?: boolean;
  readonly localUsers?: string;
  readonly apply?: string;
  readonly gitIgnored?: DevSpecs['gitIgnored'];
  readonly var?: readonly string[];
  readonly varFile?: readonly string[];
}

interface ConfigFlags {
  readonly as?: ProcessKind;
  readonly withEnv?: boolean;
  readonly json?: boolean;
}

/** The commands that are processes: masters, agents, and a local cluster of both. Each reads its own code only. */
export const addProcessCommands: AddCommands = (program, _run, { io, finish }) => {
  const run = (action: () => Promise<number>) => guarded(io, finish, action);
  withFlags(program.command('master').description('Run a master'), MASTER_FLAGS)
    .option('--only-wait-for-disks', 'wait until the disks of its directories are mounted, and exit')
    .action((flags: MasterFlags) =>
      run(async () => {
        const config = loadConfig(masterSchema, flags.config, masterOverrides(flags), surroundingsOf(io));
        await waitForDisks(config, flags.config, (text) => io.err(text));
        if (flags.onlyWaitForDisks) return EXIT.done;
        const { runMaster } = await import('../node/run-master.js');
        await runMaster(config);
        return EXIT.done;
      }),
    );
  withFlags(program.command('agent').description('Run an agent'), AGENT_FLAGS).action((flags: AgentFlags) =>
    run(async () => {
      const config = loadConfig(agentSchema, flags.config, agentOverrides(flags), surroundingsOf(io));
      await waitForDisks(config, flags.config, (text) => io.err(text));
      const { runAgent } = await import('../node/agent-process.js');
      await runAgent(config);
      return EXIT.done;
    }),
  );
  addDev(program, run, io);
  addConfig(program, io, finish);
};

function addDev(program: Command, run: (action: () => Promise<number>) => Promise<void>, io: CliIo): void {
  const dev = program
    .command('dev')
    .description('Run a local cluster: masters, agents and a sample scheduler as separate processes')
    .option('--dir <dir>', 'the directory for all its data; the next start resumes from it', DEFAULT_DEV_DIR)
    .option('--masters <n>', 'number of masters', wholeNumber('--masters', 1, 7), 3)
    .option('--agents <n>', 'number of agents', wholeNumber('--agents', 0, 100), 2)
    .option('--port-offset <n>', 'a number to add to every port', wholeNumber('--port-offset', 0, 60_000), 0)
    .option('--no-sample', 'do not run the sample scheduler')
    .option(
      '--apply <path>',
      'apply the services and jobs of this file or directory at each start, and show them',
    );
  addVariableFlags(dev)
    .addOption(gitIgnoredOption())
    .option('--limits', 'hold tasks to their CPUs, memory and disk; all but disk need Linux and root')
    .option('--secure', 'serve TLS and require tokens, as a cluster of `tepui init` does')
    .option(
      '--local-users <users>',
      'further Unix users who may use the cluster, separated by commas, or * for all',
    )
    .option('--respawn', 'restart processes that exit')
    .option('--fresh', 'first delete the data of an earlier cluster in the directory')
    .option('--json', 'print one line of JSON with addresses and pids once the cluster is ready')
    .action((flags: DevFlags) =>
      run(async () => {
        const { runDev } = await import('../dev/dev.js');
        return runDev(
          {
            dir: path.resolve(flags.dir),
            masters: flags.masters,
            agents: flags.agents,
            portOffset: flags.portOffset,
            sample: flags.sample,
            respawn: flags.respawn === true,
            json: flags.json === true,
            fresh: flags.fresh === true,
            limits: flags.limits === true,
            secure: flags.secure === true,
            localUsers: flags.localUsers?.split(',').map((user) => user.trim()) ?? [],
            ...(flags.apply === undefined ? {} : await specsIn(flags.apply, flags, io)),
          },
          io,
        );
      }),
    );
}

async function specsIn(name: string, flags: DevFlags, io: CliIo): Promise<{ apply: DevSpecs }> {
  const { devSpecs } = await import('../../interfaces/cli/services/index.js');
  return { apply: { ...devSpecs(name, flags, io), gitIgnored: flags.gitIgnored } };
}

function addConfig(program: Command, io: CliIo, finish: (exitCode: number) => void): void {
  const config = program
    .command('config')
    .description('Check, print, extend or import the configuration of a master or agent');
  addAllow(config, io, finish);
  config
    .command('import')
    .description(
      "Translate ZooKeeper's zoo.cfg into a master's configuration, and list the keys that are dropped",
    )
    .argument('<file>', 'the zoo.cfg')
    .option(
      '--out <file>',
      'write the YAML to this new file, and certificates beside it (default: standard output)',
    )
    .option(
      '--server-id <n>',
      'which server.N to translate for (default: myid in the dataDir)',
      wholeNumber('--server-id', 0, 999_999_999),
    )
    .option('--data-dir <dir>', "the master's data directory", '/var/lib/tepui')
    .option(
      '--jaas <file>',
      "the server's JAAS file (default: java.security.auth.login.config of its JVM flags)",
    )
    .option(
      '--jvm-flags <flags>',
      "the server's JVM flags, as one argument (default: those of java.env, zookeeper-env.sh and environment beside zoo.cfg)",
    )
    .option('--json', 'print JSON')
    .action((file: string, flags: ImportConfigFlags) => {
      const translate = async (): Promise<number> => {
        (await import('../import/import-config.js')).importConfig(file, flags, io);
        return EXIT.done;
      };
      return guarded(io, finish, translate, flags.json === true);
    });
  const verbs = [
    [
      'check',
      'checkConfig',
      'Check a configuration file and the certificates and password files that it names',
    ],
    ['show', 'showConfig', 'Print a configuration with its defaults filled in and its secrets hidden'],
  ] as const;
  for (const [verb, action, description] of verbs) {
    config
      .command(verb)
      .description(description)
      .argument('<file>', 'the YAML or JSON file')
      .addOption(
        new Option('--as <kind>', 'whose file it is (default: guessed from its keys)').choices([
          'master',
          'agent',
        ]),
      )
      .option('--with-env', 'apply the TEPUI_* variables too, as `tepui master` and `tepui agent` do')
      .option('--json', 'print JSON')
      .action((file: string, { as: kind, withEnv = false, json = false }: ConfigFlags) => {
        const overridesFor = withEnv ? environmentOverrides : () => ({});
        const inspect = async (): Promise<number> => {
          (await import('../node/config/inspect.js'))[action]({ file, kind, json, overridesFor }, io);
          return EXIT.done;
        };
        return guarded(io, finish, inspect, json);
      });
  }
}

function addAllow(config: Command, io: CliIo, finish: (exitCode: number) => void): void {
  const repeated = (one: string, before: string[] = []): string[] => [...before, one];
  config
    .command('allow')
    .description("Let containers use more of this host, by adding to its agent's configuration")
    .option('--path <path>', 'a path that containers may mount; may be repeated', repeated)
    .option(
      '--read-only-path <path>',
      'a path that containers may mount read-only; may be repeated',
      repeated,
    )
    .option('--device <path>', 'a device that containers may use; may be repeated', repeated)
    .option('--capability <name>', 'a capability that containers may add; may be repeated', repeated)
    .option('--privileged', 'allow privileged containers, which have root on this host')
    .option('--config <file>', "the agent's configuration (default: where `tepui join agent` writes it)")
    .option('--json', 'print JSON')
    .action((flags: AllowFlags) => {
      const allow = async (): Promise<number> => {
        (await import('../setup/allow.js')).allowHostAccess(flags, io);
        return EXIT.done;
      };
      return guarded(io, finish, allow, flags.json === true);
    });
}

/** What a master or agent that is started without flags takes from its variables. */
function environmentOverrides(kind: ProcessKind): Overrides {
  const command = withFlags(new Command(), kind === 'master' ? MASTER_FLAGS : AGENT_FLAGS).parse([], {
    from: 'user',
  });
  return kind === 'master' ? masterOverrides(command.opts()) : agentOverrides(command.opts());
}

function wholeNumber(flag: string, low: number, high: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : NaN;
    if (value >= low && value <= high) return value;
    throw new TepuiError('USAGE', `${flag} must be a whole number from ${low} to ${high}, not ${text}`);
  };
}

function withFlags(command: Command, flags: typeof SHARED_FLAGS): Command {
  for (const [flag, variable, text] of [...SHARED_FLAGS, ...flags]) {
    command.addOption(new Option(flag, text).env(variable));
  }
  return command;
}

async function guarded(
  io: CliIo,
  finish: (exitCode: number) => void,
  action: () => Promise<number>,
  json = false,
): Promise<void> {
  try {
    finish(await action());
  } catch (error) {
    io.err(`${json ? errorJson(error) : describeError(error)}\n`);
    finish(exitCodeOf(error));
  }
}

function sharedOverrides({ id, dataDir, logLevel, tlsCert, tlsKey, tlsCa }: ProcessFlags): Overrides {
  return { id, dataDir, logLevel, tls: { cert: tlsCert, key: tlsKey, ca: tlsCa } };
}

function masterOverrides(flags: MasterFlags): Overrides {
  const { listenGrpc, listenPeer, listenZookeeper, listenHttp, insecure, join, masters } = flags;
  const { advertiseGrpc, advertisePeer, advertiseZookeeper, advertiseHttp } = flags;
  return {
    ...sharedOverrides(flags),
    listen: { grpc: listenGrpc, peer: listenPeer, zookeeper: listenZookeeper, http: listenHttp },
    advertise: {
      grpc: advertiseGrpc,
      peer: advertisePeer,
      zookeeper: advertiseZookeeper,
      http: advertiseHttp,
    },
    insecure,
    openListeners: flags.openListeners,
    join: { token: join, masters },
  };
}

function agentOverrides(flags: AgentFlags): Overrides {
  return {
    ...sharedOverrides(flags),
    hostname: flags.hostname,
    resources: resourcesFlag(flags.resources ?? ''),
    attributes: attributesFlag(flags.attributes ?? ''),
    listen: { http: flags.listenHttp },
    masters: flags.masters,
  };
}
