import { TepuiError } from '../../base/primitives/index.js';
import {
  withOperator,
  Context,
  EXIT,
  ProgressBar,
  count,
  type ClientFlags,
  type CliIo,
} from '../../interfaces/cli/index.js';
import type { ClusterStatus } from '../../client/index.js';
import { SYSTEM } from '../../client/internal/index.js';
import { ask } from './ask.js';
import { aligned } from './describe.js';
import type { LoadedArchive } from './load-archive.js';
import { restoreOnline, type OnlineRestoredJson } from './online-restore.js';
import { revocationsText, type RevocationsJson, type UndoneChanges } from './revocations.js';

export interface OnlineRestoreFlags extends ClientFlags, UndoneChanges {
  readonly forceCluster?: boolean;
  readonly yes?: boolean;
}

/** A step waits for an election at most, and for one entry to be committed. */
const STEP_SECONDS = '20';

const CONSEQUENCES = `
Every change since the snapshot is lost permanently, and all client sessions expire.
Tasks launched after the snapshot are killed. Their frameworks get TASK_GONE or TASK_LOST.
`;

/** `tepui snapshot restore FILE --online` */
export function restoreRunning(file: string, flags: OnlineRestoreFlags, io: CliIo): Promise<number> {
  if (flags.json === true && flags.yes !== true) {
    throw new TepuiError('USAGE', '--json cannot ask for confirmation: add --yes');
  }
  const timeout = flags.timeout ?? io.env['TEPUI_TIMEOUT'] ?? STEP_SECONDS;
  const context = new Context(io, { ...flags, timeout });
  return withOperator(context, async (operator) => {
    let unwatch = (): void => undefined;
    const bar = new ProgressBar(context);
    const restored = await restoreOnline({
      operator,
      file,
      force: flags.forceCluster === true,
      restorePolicies: flags.restorePolicies,
      restoreSecrets: flags.restoreSecrets,
      random: SYSTEM.random,
      wallMs: SYSTEM.clock.wallMs(),
      confirm: async (archive, status, revocations) =>
        flags.yes === true || (await ask(io, question(archive, status, revocations))) === 'yes',
      progress: (records, total) => bar.update(records, total, 'records sent'),
      staging: (abandon) => {
        unwatch = io.onInterrupt(() => {
          bar.clear();
          io.err(
            'tepui: interrupted: nothing was changed, unless the last step had begun; `tepui status` shows a completed restore\n',
          );
          void abandon().finally(() => process.exit(EXIT.interrupted));
        });
      },
    }).finally(() => {
      bar.clear();
      unwatch();
    });
    if (restored === null) {
      io.err('nothing was changed\n');
      return EXIT.refused;
    }
    context.print(restored, () => restoredText(restored));
    return EXIT.done;
  });
}

function question(
  { contents: { header } }: LoadedArchive,
  status: ClusterStatus,
  revocations: RevocationsJson,
): string {
  const taken = new Date(header.createdAtMs).toISOString();
  const lines: [string, string][] = [
    ['cluster', `${status.clusterId}, revision ${count(status.revision)}, led by ${status.leader}`],
    ['snapshot', `taken ${taken} at revision ${count(header.revision)}`],
  ];
  return `${aligned(lines)}${revocationsText(revocations)}${CONSEQUENCES}Restore it? Type yes: `;
}

function restoredText({
  clusterId,
  restore,
  sha256,
  records,
  revision,
  revocations,
}: OnlineRestoredJson): string {
  return (
    aligned([
      ['cluster', clusterId],
      ['restored', `${count(records)} records, continuing at revision ${count(revision)}`],
      ['sha256', sha256],
      ['restore', restore],
    ]) + revocationsText(revocations)
  );
}
