// `npm test -- catalog[/NAME]`: downloads each package's software, then runs its test in network and
// PID namespaces of its own, because some servers listen on every address. The tests NAME-hosts need root.
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { HOST_PACKAGES } from '../../../chaos/host-loss/command.js';
import { rclone } from '../../../chaos/outside/s3.js';
import { runInBox } from '../../hosts/root/images/box.js';
import { debianPackages } from '../../support/debian-packages.js';
import { TEPUI } from '../../support/dev-cluster.js';
import { buildRelease } from '../upgrade/release.js';
import { SOFTWARE_DIR } from './cluster.js';

/** Arguments of `tepui catalog fetch` for tests that need more than their own package with its defaults. */
const DOWNLOADS: Readonly<Record<string, readonly string[]>> = {
  kafka: ['kafka', 'kafka --set version=3.9.0'],
  pipeline: [
    'kafka',
    'cassandra',
    'spark --set libraries=org.apache.spark:spark-sql-kafka-0-10_2.12:3.5.7,com.datastax.spark:spark-cassandra-connector-assembly_2.12:3.5.1',
  ],
  tls: ['kafka', 'cassandra', 'opensearch'],
  samza: ['kafka', 'samza --set jar=/job.jar --set class=Job'],
};

const ON_HOSTS = /-hosts$/;

function succeeds(command: string, args: readonly string[]): boolean {
  const { status, error } = spawnSync(command, args, { stdio: 'inherit' });
  if (error !== undefined) throw error;
  return status === 0;
}

async function passes(name: string, flags: readonly string[]): Promise<boolean> {
  const fetched = (DOWNLOADS[name] ?? [name.split('-')[0]!]).every((one) =>
    succeeds(process.execPath, [
      TEPUI,
      'catalog',
      'fetch',
      ...one.split(' '),
      '--software-dir',
      SOFTWARE_DIR,
    ]),
  );
  if (!fetched) return false;
  const user = process.getuid!() === 0 ? [] : ['--map-root-user'];
  const namespaces = [...user, '--net', '--pid', '--mount-proc', '--kill-child'];
  const options = [
    '--no-config',
    '--exit',
    '--timeout',
    '900000',
    '--reporter',
    'dist/test/support/report/reporter.js',
  ];
  const file = `dist/test/compat/catalog/${name}.test.js`;
  const mocha = [process.execPath, 'node_modules/mocha/bin/mocha.js', ...options, ...flags, file];
  if (ON_HOSTS.test(name)) {
    debianPackages('iproute2');
    if (name.startsWith('postgres')) debianPackages(...Object.keys(HOST_PACKAGES), 'restic');
    if (['postgres-recovery-hosts', 'postgres-rebuild-hosts'].includes(name)) rclone();
    if (name === 'postgres-upgrade-hosts') buildRelease('0.3.0');
    const { HOME, USER, TEST_REPORT } = process.env;
    return (await runInBox(mocha, { HOME, USER, TEST_REPORT })) === 0;
  }
  // The shell stays as process 1, which collects the orphans.
  const shell = ['sh', '-c', 'ip link set lo up && "$@"; exit $?', 'sh'];
  return succeeds('unshare', [...namespaces, ...shell, ...mocha]);
}

const known = readdirSync(new URL('.', import.meta.url)).flatMap(
  (file) => /^(.*)\.test\.js$/.exec(file)?.[1] ?? [],
);
const args = process.argv.slice(2);
const firstFlag = args.findIndex((one) => one.startsWith('-'));
const [names, flags] = firstFlag < 0 ? [args, []] : [args.slice(0, firstFlag), args.slice(firstFlag)];
const unknown = names.find((name) => !known.includes(name));
if (unknown !== undefined) {
  console.error(`There is no test of ${unknown}; there are tests of ${known.join(', ')}.`);
  process.exit(2);
}
for (const name of names.length > 0 ? names : known) if (!(await passes(name, flags))) process.exitCode = 1;
