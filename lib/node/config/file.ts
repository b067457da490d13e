import { TepuiError } from '../../base/index.js';
import { readDocuments, type SourceDocument } from '../../documents/index.js';

export type ConfigFile = Omit<SourceDocument, 'firstLine'>;

/** Reads the one YAML document of a configuration file. Throws CONFIG. */
export function readConfigFile(name: string): ConfigFile {
  const [document, second] = readDocuments(name, { code: 'CONFIG', noun: 'configuration' });
  if (second === undefined) return document ?? { name, content: {}, lineOf: () => undefined };
  const why = 'a second YAML document begins here: use one file for each process';
  throw new TepuiError('CONFIG', `${name}: line ${second.firstLine}: ${why}`);
}
