import { TepuiError, type ClusterId } from '../../../base/primitives/index.js';
import { toCoordinationResult } from '../../../cluster/coordination/index.js';
import type { Replica } from '../../../consensus/replica/index.js';
import {
  clockRevision,
  encodeCommand,
  encodeRecords,
  expectKnownRecord,
  hasAccount,
  type RestoreCommand,
  type RestoredView,
} from '../../../consensus/state/index.js';
import { required, type api } from '../../../protocol/wire/index.js';

/** One step of a restore, as one command of the log; resolves when it is applied here. Each is harmless to repeat. */
export async function restoreStep(
  replica: Replica,
  request: api.RestoreRequest,
  wallMs: number,
): Promise<api.RestoreReply> {
  const command = encodeCommand(
    request.commit === undefined ? commandOf(request) : commitOf(request.restore, wallMs),
  );
  const { commandBytes } = replica.stateMachine.limits;
  if (command.length > commandBytes) {
    throw new TepuiError(
      'TOO_LARGE',
      `a restore step of ${command.length} bytes; the limit is ${commandBytes}`,
    );
  }
  return await new Promise((resolve, reject) => {
    replica.propose(command, (outcome) => {
      const answer = toCoordinationResult(outcome, (index) => ({ index }));
      if (answer.kind === 'refused') {
        const code = answer.unknown ? 'OUTCOME_UNKNOWN' : answer.code;
        return reject(new TepuiError(code, answer.message));
      }
      const { value } = answer;
      const result = outcome.kind === 'applied' && outcome.result.ok ? outcome.result.value : null;
      resolve({ ...value, changed: result?.kind === 'effect' && result.changed });
    });
  });
}

function commitOf(restore: string, wallMs: number): RestoreCommand {
  return { kind: 'restore-commit', commandVersion: 2, restore, revision: clockRevision(wallMs) };
}

function commandOf({ restore, begin, chunk, settle }: api.RestoreRequest): RestoreCommand {
  if (begin) {
    const { cluster_id, created_at_ms, ...facts } = required(begin.snapshot, 'begin.snapshot');
    const snapshot = { ...facts, clusterId: cluster_id as ClusterId, createdAtMs: created_at_ms };
    return { kind: 'restore-begin', restore, anyCluster: begin.any_cluster, ...snapshot };
  }
  if (chunk) {
    // Asked here: what this release cannot read would break every member of it once it is in the log.
    for (const record of chunk.records) expectKnownRecord(record);
    return {
      kind: 'restore-chunk',
      commandVersion: chunk.records.some(hasAccount) ? 4 : 3,
      restore,
      number: chunk.number,
      records: encodeRecords(chunk.records),
    };
  }
  return { kind: settle === undefined ? 'restore-abandon' : 'restore-settle', restore };
}

export function describeRestored(view: RestoredView): api.Restored {
  const { restore, history, file, index, revision, digest, records } = view;
  const snapshot = {
    file,
    cluster_id: view.clusterId,
    created_at_ms: view.createdAtMs,
    index,
    revision,
    digest,
    records,
  };
  return {
    restore,
    snapshot,
    restored_at_ms: view.restoredAtMs,
    former_revision: view.formerRevision,
    history,
  };
}
