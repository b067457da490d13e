/** `tepui config check` and `tepui config show`. */
import { stringify } from 'yaml';
import { TepuiError } from '../../../base/primitives/index.js';
import type { CliIo } from '../../../interfaces/cli/index.js';
import { checkAgent } from '../agent-process.js';
import { checkMaster } from '../run-master.js';
import { OFF, listenOf } from './listeners.js';
import { readConfigFile, type ConfigFile } from './file.js';
import { loadConfig, surroundingsOf, type Overrides } from './load.js';
import { redact } from './redact.js';
import { agentSchema } from './agent-schema.js';
import { masterSchema } from './master-schema.js';
import { definedKeys, isRecord, shapeOf } from '../../../base/documents/index.js';

export type ProcessKind = 'master' | 'agent';

export interface Inspection {
  readonly file: string;
  /** Guessed from the file's keys if undefined. */
  readonly kind: ProcessKind | undefined;
  readonly json: boolean;
  overridesFor(kind: ProcessKind): Overrides;
}

/** Makes every check of a start that needs neither the ports nor the data directory. Throws CONFIG or TLS. */
export function checkConfig(inspection: Inspection, io: CliIo): void {
  const { file, json } = inspection;
  const warnings: string[] = [];
  const { kind, check } = load(inspection, io, warnings);
  try {
    warnings.push(...check());
  } catch (cause) {
    if (!(cause instanceof TepuiError)) throw cause;
    throw new TepuiError(cause.code, `${file}: ${cause.message}`, { cause });
  }
  for (const warning of warnings) surroundingsOf(io).warn(warning);
  io.out(
    json
      ? `${JSON.stringify({ file, kind, valid: true, warnings })}\n`
      : `${file} is a valid ${kind} configuration\n`,
  );
}

/** Prints the configuration with its defaults and without its secrets. Throws CONFIG. */
export function showConfig(inspection: Inspection, io: CliIo): void {
  const warnings: string[] = [];
  const { shown } = load(inspection, io, warnings);
  for (const warning of warnings) surroundingsOf(io).warn(warning);
  io.out(inspection.json ? `${JSON.stringify(shown)}\n` : stringify(shown));
}

interface Loaded {
  readonly kind: ProcessKind;
  readonly shown: unknown;
  /** Returns warnings. */
  readonly check: () => readonly string[];
}

function load(inspection: Inspection, { env }: CliIo, warnings: string[]): Loaded {
  const file = readConfigFile(inspection.file);
  const kind = inspection.kind ?? kindOf(file);
  const overrides = inspection.overridesFor(kind);
  const surroundings = { env, warn: (text: string) => warnings.push(text) };
  if (kind === 'agent') {
    const config = loadConfig(agentSchema, file, overrides, surroundings);
    const check = (): string[] => {
      checkAgent(config);
      return [];
    };
    return { kind, shown: redact(config, shapeOf(agentSchema)), check };
  }
  const config = loadConfig(masterSchema, file, overrides, surroundings);
  const listen = Object.fromEntries(
    Object.entries(listenOf(config)).map(([key, address]) => [key, address ?? OFF]),
  );
  const shown = redact({ ...config, listen }, shapeOf(masterSchema));
  return { kind, shown, check: () => checkMaster(config).warnings };
}

/** The kind that knows more of the file's keys. A master needs no key of its own, so it wins a tie. */
function kindOf({ content }: ConfigFile): ProcessKind {
  const keys = isRecord(content) ? Object.keys(content) : [];
  const known = (defined: readonly string[]): number => keys.filter((key) => defined.includes(key)).length;
  return known(definedKeys(shapeOf(agentSchema))) > known(definedKeys(shapeOf(masterSchema)))
    ? 'agent'
    : 'master';
}
