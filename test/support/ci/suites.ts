// What .ci/run can run after `npm test`: the checks of every run, those that a change calls for, and the long suites.

/**
 * When a check runs. `installs` and `linters` run first, side by side. `timed` follows, one check at a time, since its
 * checks start real processes that have timeouts. `idle` gets only the processor time that all of those leave.
 */
type Stage = 'installs' | 'linters' | 'timed' | 'idle';

export interface Check {
  readonly name: string;
  readonly stage: Stage;
  /** The function of .ci/steps.sh that runs the command and counts its results. */
  readonly runner: 'step' | 'tests' | 'host_step' | 'host_tests' | 'idle_step' | 'in_a_clone';
  readonly command: readonly string[];
  /** Software that the command does not install itself. */
  readonly needs?: Check;
}

export interface Concerned extends Check {
  /** The files and directories that the check is about. `*.go` stands for every file whose name ends so. */
  readonly paths: readonly string[];
}

export interface LongSuite extends Concerned {
  /** The usual time on two cores. .ci/run ends with the real time of each suite. */
  readonly minutes: number;
}

export interface SuiteTable {
  readonly always: readonly Check[];
  /** Each runs if a recent commit has changed one of its paths. */
  readonly onChange: readonly Concerned[];
  /** These take turns, and the rest of the budget goes to those that the recent commits concern most. */
  readonly long: readonly LongSuite[];
  /** The minutes that one run may spend on long suites. */
  readonly budgetMinutes: number;
  /** Every long suite has its turn once in this many days. */
  readonly rotationDays: number;
}

const words = (text: string): string[] => text.split(' ');

function check(name: string, stage: Stage, runner: Check['runner'], command: string): Check {
  return { name, stage, runner, command: words(command) };
}

/** A simulator has its own clock, so other work on the host does not change its results. */
function simulator(name: string, command: string): Check {
  return check(name, 'idle', 'idle_step', `node dist/test/sim/${command}`);
}

const ZOOKEEPER = check(
  'install-zookeeper',
  'installs',
  'host_step',
  'sh test/compat/zookeeper/clients/install.sh',
);

interface TestRow {
  readonly name: string;
  readonly minutes: number;
  /** The files and directories for `npm test`. A change to them concerns the suite too. */
  readonly tests: readonly string[];
  readonly flags?: readonly string[];
  /** Variables for the tests, as `NAME=VALUE`. */
  readonly env?: readonly string[];
  readonly paths: readonly string[];
  readonly needs?: Check;
}

function testSuite({ tests, flags = [], env, paths, ...rest }: TestRow): LongSuite {
  const command = [...(env === undefined ? [] : ['env', ...env]), 'npm', 'test', '--', ...tests, ...flags];
  return { ...rest, stage: 'timed', runner: 'host_tests', command, paths: [...paths, ...tests] };
}

const rootTests = (...names: string[]): string[] => names.map((name) => `test/hosts/root/${name}.test.ts`);
const clientTests = (...names: string[]): string[] =>
  names.map((name) => `test/compat/clients/conformance/${name}.test.ts`);
const CI_FILES = ['--tag', 'ci'];

/** A row for some of the suites that images.test.ts nests. */
function imageSuites(name: string, minutes: number, nested: string[], paths: string[]): LongSuite {
  return testSuite({
    name,
    minutes,
    tests: rootTests('images'),
    flags: ['--grep', `images/(${nested.join('|')})-suite`],
    paths: [...paths, ...nested.map((one) => `test/hosts/root/images/${one}-suite.ts`)],
  });
}

const ROOT: readonly LongSuite[] = [
  testSuite({
    name: 'root-files',
    minutes: 1,
    tests: rootTests('confined', 'parent-directories', 'task-files', 'volume-ownership'),
    paths: [
      'lib/agent/common/confined',
      'lib/agent/data/volumes',
      'lib/agent/tasks/fetcher',
      'lib/agent/tasks/isolation',
      'lib/agent/tasks/secrets',
    ],
  }),
  testSuite({
    name: 'root-programs',
    minutes: 0.5,
    tests: rootTests('exec-signals', 'haproxy-user', 'host-devices', 'host-tools'),
    paths: ['lib/agent/images/runtime', 'lib/agent/tasks/supervisor', 'lib/platform/discovery/balancer'],
  }),
  testSuite({
    name: 'root-limits',
    minutes: 0.5,
    tests: rootTests('joined-limits', 'limits'),
    paths: ['lib/agent/tasks/isolation', 'lib/agent/tasks/supervisor', 'lib/programs/setup'],
  }),
  testSuite({
    name: 'root-users',
    minutes: 1.5,
    tests: rootTests('identity', 'local-users', 'users'),
    paths: [
      'lib/agent/common/platform',
      'lib/agent/control/local-users',
      'lib/agent/tasks/processes',
      'lib/cluster/master/access',
      'lib/programs/dev',
    ],
  }),
  testSuite({
    name: 'root-teams',
    minutes: 1.5,
    tests: rootTests('scheduler-files', 'team-users', 'team-views'),
    paths: [
      'lib/agent/common/platform',
      'lib/agent/tasks/isolation',
      'lib/agent/tasks/supervisor',
      'lib/agent/tasks/work',
      'lib/cluster/master/access',
    ],
  }),
  testSuite({
    name: 'root-in-images',
    minutes: 1.5,
    tests: rootTests('root-in-images'),
    paths: [
      'lib/agent/images',
      'lib/agent/network/containers',
      'lib/platform/orchestrator/rights',
      'test/hosts/root/images/team-suite.ts',
    ],
  }),
  imageSuites(
    'images-agent',
    2.5,
    ['agent', 'limits', 'gpus'],
    ['lib/agent/images', 'lib/agent/tasks/checks', 'lib/agent/tasks/supervisor'],
  ),
  imageSuites(
    'images-cluster',
    2.5,
    ['cluster', 'standby'],
    ['lib/agent/images', 'lib/agent/network/containers', 'lib/platform/orchestrator/launch'],
  ),
  imageSuites(
    'images-compose',
    2,
    ['volumes', 'shares'],
    ['lib/agent/data/volumes', 'lib/agent/images', 'lib/workloads/spec-files'],
  ),
  imageSuites(
    'images-schedulers',
    1,
    ['work', 'tags'],
    ['lib/agent/images/tag-resolver.ts', 'lib/agent/tasks/work', 'lib/platform/schedulers'],
  ),
  imageSuites('images-gangs', 1, ['gangs'], ['lib/agent/gangs', 'lib/platform/orchestrator/jobs']),
  testSuite({
    name: 'docker',
    minutes: 1,
    tests: ['test/compat/docker/probe.test.ts'],
    env: ['DOCKER_GREP=sample'],
    paths: ['lib/agent/images', 'lib/workloads/spec-files', 'test/compat/docker'],
  }),
  testSuite({
    name: 'backups',
    minutes: 0.5,
    tests: ['test/hosts/backups/schedule.test.ts'],
    flags: ['--grep', 'sample'],
    paths: [
      'lib/agent/data/backups',
      'lib/interfaces/cli/backups',
      'lib/platform/backups',
      'lib/workloads/restic',
    ],
  }),
  testSuite({
    name: 'old-backups',
    minutes: 0.5,
    tests: ['test/hosts/backups/old-data.test.ts'],
    flags: ['--grep', '0.3.0'],
    paths: [
      'lib/agent/data/restores',
      'lib/consensus/state',
      'lib/platform/backups',
      'lib/programs/setup',
      'test/compat/upgrade/fixtures',
    ],
  }),
  testSuite({
    name: 'copies',
    minutes: 1.5,
    tests: ['test/hosts/copies'],
    flags: CI_FILES,
    paths: [
      'lib/agent/data/copies',
      'lib/agent/data/leases',
      'lib/agent/data/volumes',
      'lib/platform/orchestrator/copies',
      'lib/platform/orchestrator/volumes',
      'lib/workloads/leases',
    ],
  }),
];

const ZOOKEEPER_PORT = ['lib/cluster/coordination', 'lib/cluster/zookeeper'];
/** What the masters serve to a client in any language. */
const CLIENT_API = ['lib/interfaces/api/grpc', 'lib/platform/schedulers', 'protos/tepui'];

const THIRD_PARTY: readonly LongSuite[] = [
  testSuite({
    name: 'spark',
    minutes: 1,
    tests: [
      'test/compat/frameworks/java/scheduler-driver.test.ts',
      'test/compat/frameworks/spark/spark.test.ts',
    ],
    flags: ['--invert', '--grep', 'in cluster mode'],
    paths: [
      'drivers/java',
      'lib/agent/tasks/executors',
      'lib/cluster/master/offers',
      'lib/cluster/master/scheduler',
      'lib/interfaces/cli/driver',
      'protos/mesos',
    ],
  }),
  testSuite({
    name: 'readme',
    minutes: 1,
    tests: ['test/compat/frameworks/readme.test.ts'],
    paths: [
      'README.md',
      'chaos/workloads/program',
      'examples',
      'lib/interfaces/cli/lock',
      'lib/programs/dev',
    ],
  }),
  testSuite({
    name: 'pipeline-guide',
    minutes: 0.5,
    tests: ['test/compat/frameworks/pipeline-guide.test.ts'],
    paths: ['docs/guides/run-a-pipeline.md', 'examples/search', 'lib/client/scheduler', 'lib/platform/store'],
  }),
  testSuite({
    name: 'browser',
    minutes: 2.5,
    tests: ['test/compat/browser'],
    flags: CI_FILES,
    paths: ['bin/build-ui.js', 'lib/interfaces/api/http', 'lib/interfaces/api/views', 'lib/interfaces/ui'],
  }),
  testSuite({
    name: 'zookeeper-clients',
    minutes: 2.5,
    tests: ['test/compat/zookeeper/clients'],
    flags: CI_FILES,
    paths: [...ZOOKEEPER_PORT, 'lib/client/tree', 'lib/client/zookeeper'],
    needs: ZOOKEEPER,
  }),
  {
    ...check(
      'zookeeper-differential',
      'timed',
      'host_step',
      'npm test -- differential --requests 10000 --seed 1',
    ),
    minutes: 0.5,
    paths: [...ZOOKEEPER_PORT, 'lib/consensus/state/transactions', 'test/compat/zookeeper/differential'],
    needs: ZOOKEEPER,
  },
  testSuite({
    name: 'client-go',
    minutes: 0.5,
    tests: clientTests('package-go'),
    paths: ['clients/go', ...CLIENT_API],
  }),
  testSuite({
    name: 'client-python',
    minutes: 3.5,
    tests: clientTests('package-python'),
    paths: ['clients/python', ...CLIENT_API],
  }),
  testSuite({
    name: 'client-python-newest',
    minutes: 2,
    tests: clientTests('python-newest-sample'),
    paths: ['clients/python'],
  }),
  testSuite({
    name: 'client-typescript',
    minutes: 0.5,
    tests: clientTests('package-typescript'),
    paths: ['clients/typescript', 'lib/client', ...CLIENT_API],
  }),
];

const PACKAGE = ['.npmrc', 'bin/ensure-built.js', 'bin/prepare.js', 'package-lock.json', 'package.json'];

export const SUITES: SuiteTable = {
  budgetMinutes: 10,
  rotationDays: 6,
  always: [
    check('lint-typescript', 'linters', 'step', 'npm run check -- static'),
    check('slow-tests', 'timed', 'tests', 'npm test -- --tag ci --without serial --parallel --jobs=2'),
    check('serial-tests', 'timed', 'tests', 'npm test -- --tag serial'),
    {
      name: 'terminal',
      stage: 'timed',
      runner: 'host_tests',
      command: [
        ...words('npm test -- cluster/coordination/lock cluster/schedulers/scheduler --grep'),
        'in a terminal',
      ],
    },
    check('chaos', 'timed', 'host_step', 'npm run chaos -- --seconds 30 --seed 1'),
    simulator('sim-nodes', 'main.js --seeds 40 --jobs 1'),
    simulator('sim-schedulers', 'main.js --level schedulers --seeds 20 --jobs 1'),
    simulator('sim-cores', 'main.js --level core --seeds 200 --jobs 1'),
    simulator('sim-services', 'services/main.js --seeds 1-60'),
    simulator('sim-kept-seeds', 'services/main.js --kept'),
  ],
  onChange: [
    {
      // This check mostly downloads linters, and the other stage is the longer one.
      ...check('lint-java-python-shell', 'installs', 'host_step', 'npm run check -- foreign'),
      paths: [
        ...words('*.java *.py *.pyi *.sh *.bash .ci clients/python protos'),
        'test/compat/clients/conformance/python-tools.ts',
        'test/compat/frameworks/install.ts',
        'test/compat/frameworks/java/packagings.ts',
        'test/compat/frameworks/lint-main.ts',
      ],
    },
    {
      ...check('lint-go-schemas', 'linters', 'host_step', 'npm run check -- go'),
      paths: [
        ...words('*.go *go.mod *go.sum clients/go protos'),
        'test/compat/clients/conformance/go-lint-main.ts',
        'test/compat/clients/conformance/go-tools.ts',
        'test/compat/upgrade/release.ts',
      ],
    },
    { ...check('npm-ci', 'installs', 'in_a_clone', 'npm ci'), paths: PACKAGE },
    {
      ...check(
        'other-platform',
        'installs',
        'in_a_clone',
        'npm install --os=darwin --cpu=arm64 --ignore-scripts',
      ),
      paths: PACKAGE,
    },
  ],
  long: [...ROOT, ...THIRD_PARTY],
};
