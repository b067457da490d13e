// Fills a volume that has `awaitImport`, and then lets its users start.
import fs from 'node:fs';
import { MEGABYTE, TepuiError } from '../../../base/primitives/index.js';
import type { Operator } from '../../../client/index.js';
import { withImportDone } from '../../../workloads/spec/compat/index.js';
import type { Context } from '../context.js';
import { ProgressBar } from '../progress.js';
import { printable } from '../table.js';
import { packDirectory, packFile } from './archives.js';
import { summarizeTree } from './local-tree.js';
import { awaitPlace, checkReachable } from './named.js';

export interface FirstImport {
  readonly name: string;
  /** A local directory or file. */
  readonly source: string;
  /** What the user calls the source. */
  readonly label: string;
  /** An earlier attempt may have been interrupted between its commit and `recordImport`. */
  readonly isRetry: boolean;
  /** Later edits of the source are to be delivered, so its digest must not depend on times. */
  readonly followsEdits: boolean;
}

export async function importFirstContent(
  context: Context,
  operator: Operator,
  { name, source, label, isRetry, followsEdits }: FirstImport,
): Promise<void> {
  const summarize = () =>
    summarizeTree(source, { byContent: followsEdits }).catch((error: Error) => {
      throw new TepuiError('USAGE', `cannot read ${label}: ${error.message}`);
    });
  const { bytes, digest } = await summarize();
  const volume = await awaitPlace(context, operator, name);
  if (!volume.awaitsImport)
    throw new TepuiError(
      'VOLUME_IN_USE',
      `the volume ${name} was filled or used meanwhile, and keeps its data`,
    );
  checkReachable(volume);
  const bar = new ProgressBar(context);
  const chunks = async function* (): AsyncGenerator<Uint8Array> {
    let sent = 0;
    for await (const chunk of fs.statSync(source).isFile() ? packFile(source) : packDirectory(source)) {
      yield chunk;
      sent = Math.min(bytes, sent + chunk.length);
      bar.update(Math.ceil(sent / MEGABYTE), Math.ceil(bytes / MEGABYTE), `MB of ${label} copied`);
    }
    if ((await summarize()).digest !== digest)
      throw new TepuiError('USAGE', `${label} changed during the copy; stop the program that writes to it`);
  };
  // An import that is closed frees the volume at once for the next attempt.
  const interruption = new AbortController();
  const release = context.io.onInterrupt(() => interruption.abort(new TepuiError('USAGE', 'interrupted')));
  const { warnings } = await operator.volumeData
    .import(volume, chunks(), { signal: interruption.signal, replace: isRetry })
    .finally(() => {
      release();
      bar.clear();
    });
  for (const warning of warnings) context.io.err(`warning: ${printable(`${label}: ${warning}`)}\n`);
  await recordImport(operator, name, digest);
}

/** Removes `awaitImport` from the volume's spec, and sets `importDigest`. */
export async function recordImport(
  { services }: Operator,
  name: string,
  digest: string | undefined,
): Promise<void> {
  const stored = await services.get(name);
  await services.apply([withImportDone(stored.spec!, digest)], {
    manager: stored.manager,
    basedOn: [stored],
  });
}
