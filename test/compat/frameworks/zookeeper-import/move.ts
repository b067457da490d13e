import assert from 'node:assert/strict';
import path from 'node:path';
import { parse } from 'yaml';
import type { ImportedJson } from '../../../../lib/programs/import/import-zookeeper.js';
import { LoneMaster } from '../../../support/lone-master.js';
import type { RealZooKeeper } from '../../../support/real-zookeeper.js';
import { tepui } from '../../../support/tepui-process.js';

export async function succeeds(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await tepui(args);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

/** The steps of docs/guides/zookeeper.md#move-from-zookeeper for a stopped server, with free ports. The master is not started yet. */
export async function move(
  source: RealZooKeeper,
  directory: string,
  more: object = {},
): Promise<{ master: LoneMaster; imported: ImportedJson }> {
  const { zookeeper } = parse(await succeeds('config', 'import', source.config)) as { zookeeper: object };
  const master = await LoneMaster.in(directory, { zookeeper: { ...zookeeper, ...more } });
  const file = path.join(directory, 'zookeeper.snap');
  const json = await succeeds(
    'import',
    'zookeeper',
    source.dataDir,
    '--log-dir',
    source.logDir,
    '--out',
    file,
    '--json',
  );
  await succeeds('snapshot', 'restore', file, '--id', 'm1', '--dir', master.dataDir);
  return { master, imported: JSON.parse(json) as ImportedJson };
}
