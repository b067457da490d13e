import { existsSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { stringify } from 'yaml';
import { TepuiError } from '../../base/primitives/index.js';
import { printable, type CliIo } from '../../interfaces/cli/index.js';
import { readText } from '../../base/documents/index.js';
import { loadConfig, surroundingsOf, masterSchema } from '../node/config/index.js';
import { carriedKey, serverFlags, systemProperties, unreadSources } from './java-flags.js';
import { parseProperties } from './properties.js';
import { translateZooConfig, type ZooTranslation } from './zoo-config.js';
import { locate } from './zoo-keys.js';

export interface ImportConfigFlags {
  readonly out?: string;
  readonly serverId?: number;
  readonly dataDir: string;
  readonly jaas?: string;
  readonly jvmFlags?: string;
  readonly json?: boolean;
}

/** Stands for the files that the operator adds, while the translation is checked. */
const LATER_TLS = { cert: 'cert.pem', key: 'key.pem', ca: 'ca.pem' };
/** ZooKeeper's start scripts read these from the directory of zoo.cfg. Debian's is `environment`. */
const START_SCRIPTS = ['environment', 'zookeeper-env.sh', 'java.env'];

/** `tepui config import`. Throws CONFIG or USAGE. */
export function importConfig(file: string, flags: ImportConfigFlags, io: CliIo): void {
  const { files, ...translated } = translate(file, flags, io);
  const { config, dropped, notes } = translated;
  const yaml = stringify(config);
  const content: unknown = JSON.parse(JSON.stringify({ ...config, tls: LATER_TLS }));
  loadConfig(
    masterSchema,
    { name: `the translation of ${file}`, content, warnings: [], lineOf: () => undefined },
    {},
    surroundingsOf(io),
  );
  if (flags.out !== undefined) saveAll([[flags.out, yaml], ...files]);
  if (flags.json === true) return io.out(`${JSON.stringify(translated)}\n`);
  if (flags.out === undefined) io.out(yaml);
  for (const { key, why } of dropped) io.err(`dropped ${printable(key)}: ${why}\n`);
  for (const { key, why } of notes) io.err(`note on ${printable(key)}: ${why}\n`);
}

function translate(file: string, flags: ImportConfigFlags, { env }: CliIo): ZooTranslation {
  const configDir = path.resolve(path.dirname(file));
  const entries = parseProperties(textOf(file));
  const dynamic = entries.get('dynamicConfigFile');
  if (dynamic !== undefined) {
    const found = locate(dynamic, configDir);
    for (const [key, value] of parseProperties(textOf(found))) if (key !== 'version') entries.set(key, value);
    entries.delete('dynamicConfigFile');
  }
  if (![...entries.keys()].some((key) => /^(clientPort|secureClientPort|server\..+)$/.test(key)))
    throw new TepuiError('CONFIG', `${file} is not a zoo.cfg: it has neither clientPort nor server.N`);
  const scripts = START_SCRIPTS.map((name) => path.join(configDir, name))
    .filter((script) => statSync(script, { throwIfNoEntry: false })?.isFile())
    .map(textOf);
  const properties = systemProperties(flags.jvmFlags ?? serverFlags(scripts, configDir));
  addProperties(entries, properties, scripts);
  const unread = flags.jvmFlags === undefined ? unreadSources(scripts, configDir) : [];
  const outDir = flags.out === undefined ? null : path.resolve(path.dirname(flags.out));
  const surroundings = { configDir, outDir, properties, jaas: flags.jaas, unread, env };
  try {
    return translateZooConfig(
      entries,
      flags.serverId ?? myId(entries.get('dataDir')),
      flags.dataDir,
      surroundings,
    );
  } catch (cause) {
    if (!(cause instanceof TepuiError)) throw cause;
    throw new TepuiError('CONFIG', `${file}: ${cause.message}`, { cause });
  }
}

/**
 * Adds the server's system properties to the keys of zoo.cfg, which take precedence. Any other `-Dzookeeper.KEY` of the
 * scripts keeps its prefix. It can then add a protection, but admits nobody.
 */
function addProperties(
  entries: Map<string, string>,
  properties: ReadonlyMap<string, string>,
  scripts: readonly string[],
): void {
  for (const script of scripts)
    for (const [, key, value] of script
      .replaceAll(/^\s*#.*/gm, '')
      .matchAll(/-D(zookeeper\.[\w.-]+)=["']?([^\s"']*)/g))
      // The shell changes a value with one of these characters, so the two spellings cannot be compared.
      if (/[$\\]/.test(value!) ? !properties.has(key!) : properties.get(key!) !== value)
        entries.set(key!, value!);
  for (const [name, value] of properties) {
    const key = carriedKey(name);
    if (key !== undefined && !entries.has(key)) entries.set(key, value);
    else if (name.startsWith('zookeeper.')) entries.set(name, value);
  }
}

function myId(dataDir: string | undefined): number | null {
  if (dataDir === undefined || !existsSync(path.join(dataDir, 'myid'))) return null;
  const text = textOf(path.join(dataDir, 'myid')).trim();
  return /^\d+$/.test(text) ? Number(text) : null;
}

function textOf(file: string): string {
  return readText(file, { code: 'CONFIG', noun: 'configuration' });
}

/** Writes all files or none. */
function saveAll(files: readonly (readonly [file: string, text: string])[]): void {
  for (const [i, [file, text]] of files.entries()) {
    try {
      save(file, text);
    } catch (error) {
      for (const [written] of files.slice(0, i)) rmSync(written);
      throw error;
    }
  }
}

/** Only its owner may read it, since it may hold passwords or a key. */
function save(file: string, text: string): void {
  try {
    writeFileSync(file, text, { flag: 'wx', mode: 0o600 });
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    throw new TepuiError(
      'USAGE',
      code === 'EEXIST' ? `${file} exists: remove it, or choose another path` : `--out: ${message}`,
      { cause },
    );
  }
}
