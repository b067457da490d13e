// Turns the arguments of `npm test` into the commands that run the tests. Paths are relative to the repository.
import { NODE_ONLY, SelectionError, isAtOrBelow, selectFiles, type TestFile } from './select.js';

const program = (name: string): string[] => [process.execPath, `dist/test/${name}.js`];

/** Long checks that are programs, not Mocha files. Each gets all arguments after its name. */
export const PROGRAMS: Readonly<Record<string, readonly string[]>> = {
  damage: program('unit/consensus/storage/damage/damage-main'),
  'power-failures': program('unit/consensus/replica/power-cuts-main'),
  'cgroups-v2': program('hosts/root/guest/boot-main'),
  shares: program('hosts/root/guest/shares/boot-main'),
  server: program('hosts/root/guest/server/boot-main'),
  soak: program('hosts/soak/main'),
  differential: program('compat/zookeeper/differential/main'),
  kazoo: ['sh', 'test/compat/zookeeper/kazoo-suite/run.sh'],
};

interface DirectorySettings {
  /** The time limit for each test. The default is in test/mocha.cjs. */
  readonly timeoutMinutes?: number;
  /** A command to put before Mocha's command line. */
  readonly wrapper?: readonly string[];
  /** Stops at the first failure, since a failed test leaves the cluster broken for the later ones. */
  readonly bail?: true;
}

const OWN_MOUNTS = ['unshare', '--mount'];

const SETTINGS: Readonly<Record<string, DirectorySettings>> = {
  'hosts/root': { wrapper: OWN_MOUNTS },
  'hosts/backups': { timeoutMinutes: 10, wrapper: OWN_MOUNTS },
  'hosts/copies': { timeoutMinutes: 10, wrapper: OWN_MOUNTS },
  'hosts/outages': { wrapper: program('hosts/root/images/box-main'), bail: true },
  'hosts/deploy': { timeoutMinutes: 30 },
  'hosts/gangs': { timeoutMinutes: 30 },
  'hosts/history': { timeoutMinutes: 15 },
  'hosts/production': { timeoutMinutes: 60 },
  'compat/browser': { timeoutMinutes: 5 },
  'compat/frameworks': { timeoutMinutes: 15 },
  'compat/upgrade': { timeoutMinutes: 15 },
  'compat/zookeeper': { timeoutMinutes: 5 },
};

/**
 * The directory of the catalogue's tests. They run one at a time in a network namespace, after a download of the
 * software.
 */
const CATALOG = 'compat/catalog';
const QUICK = 'quick';

/** Returns a file's batch. The files of one batch run in one Mocha command. */
function batchKey({ name, tags }: TestFile): string {
  if (NODE_ONLY.some((directory) => isAtOrBelow(name, directory)))
    return tags.includes('slow') ? 'slow' : QUICK;
  return name.split('/').slice(0, 2).join('/');
}

function batchCommand(key: string, files: readonly TestFile[], flags: readonly string[]): string[] {
  if (key === CATALOG)
    return [...program(`${CATALOG}/main`), ...files.map(({ name }) => name.slice(key.length + 1)), ...flags];
  const { timeoutMinutes, wrapper = [], bail } = SETTINGS[key] ?? {};
  return [
    ...wrapper,
    process.execPath,
    'node_modules/mocha/bin/mocha.js',
    '--config=test/mocha.cjs',
    ...(key === QUICK && files.length > 1 ? ['--parallel', '--jobs=2'] : []),
    ...(timeoutMinutes === undefined ? [] : [`--timeout=${timeoutMinutes * 60_000}`]),
    ...(bail === true ? ['--bail'] : []),
    ...files.map(({ name }) => `dist/test/${name}.test.js`),
    ...flags,
  ];
}

/**
 * Returns the commands for the arguments of `npm test`. Names come first, and all flags but --tag, --without and
 * --share go to Mocha.
 */
export function testCommands(files: readonly TestFile[], args: readonly string[]): string[][] {
  if (Object.hasOwn(PROGRAMS, args[0] ?? '')) return [[...PROGRAMS[args[0]!]!, ...args.slice(1)]];
  const firstFlag = args.findIndex((one) => one.startsWith('-'));
  const names = firstFlag < 0 ? args : args.slice(0, firstFlag);
  const flags = args.slice(names.length);
  const [tag, without, share] = ['--tag', '--without', '--share'].map((flag) => {
    const at = flags.indexOf(flag);
    if (at === flags.length - 1 && at >= 0) throw new SelectionError(`${flag} needs a value.`);
    return at < 0 ? undefined : flags.splice(at, 2)[1];
  });
  const batches = new Map<string, TestFile[]>();
  for (const file of selectFiles(files, { names, tag, without, share }))
    batches.set(batchKey(file), [...(batches.get(batchKey(file)) ?? []), file]);
  return [...batches].map(([key, batch]) => batchCommand(key, batch, flags));
}
