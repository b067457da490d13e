// Applies a launch or a kill together with a write of records, so that a scheduler's queue never disagrees with its tasks.
import { ACCEPT_CODECS } from '../accept/codec.js';
import type { CodecsOf } from '../codec.js';
import { refuseWith, type CommandContext } from '../command-context.js';
import type { WithRecords } from '../command.js';
import type { CommandResult } from '../results.js';
import type { State } from '../state.js';
import { TASK_CODECS } from '../tasks/codec.js';
import { endedTaskFault } from '../tasks/apply.js';
import { RECORD_CODECS, recordsWriteFault, writeRecords } from './records.js';

export const WITH_RECORDS_CODECS: CodecsOf<WithRecords> = {
  'with-records': {
    // The wrapped command is admitted separately.
    grows: false,
    write(w, { records, command }) {
      RECORD_CODECS['records-write'].write(w, records);
      w.bool(command.kind === 'accept');
      if (command.kind === 'accept') ACCEPT_CODECS.accept.write(w, command);
      else TASK_CODECS['task-kill'].write(w, command);
    },
    read: (r) => ({
      kind: 'with-records',
      records: RECORD_CODECS['records-write'].read(r, 1),
      command: r.bool() ? ACCEPT_CODECS.accept.read(r, 1) : TASK_CODECS['task-kill'].read(r, 1),
    }),
  },
};

/** `execute` applies the wrapped command, which changes nothing if it is refused. */
export function applyWithRecords(
  state: State,
  context: CommandContext,
  { records, command }: WithRecords,
  execute: () => CommandResult,
): CommandResult {
  const fault =
    recordsWriteFault(state.store, context, records, state.cluster.lowestCommandLevel) ??
    (command.kind === 'task-kill' ? endedTaskFault(state, command) : null);
  if (fault !== null) return refuseWith(context, fault);
  const result = execute();
  if (result.ok) writeRecords(state.store, context, records.writes);
  return result;
}
