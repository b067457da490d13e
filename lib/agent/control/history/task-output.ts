import fs from 'node:fs';
import { fileNumber, logOrigin, type SourceFields } from '../../../workloads/history/index.js';
import { fileStamp, type LogFiles, type LogFileSegment } from '../../../workloads/history/ship/index.js';
import { readAt, type OpenFile } from '../../common/confined/index.js';
import { openNewestFirst } from '../../tasks/logs/output.js';
import type { SandboxRecord } from '../../tasks/logs/records.js';
import { OutputTimes } from '../../tasks/logs/times.js';

/** Returns the `LogFiles` through which the shipper reads a task's stdout or stderr, including the rotated files. */
export function taskOutput(
  record: SandboxRecord,
  stream: 'stdout' | 'stderr',
  agent: Pick<SourceFields, 'agentId' | 'host'>,
  fullBytes: number,
): LogFiles {
  let ids: ReadonlyMap<number, number> = new Map();
  return {
    origin: logOrigin(record.id, stream),
    fields: { source: 'task', ...record.fields, ...agent, stream },
    fullBytes,
    stamp: () => fileStamp(`${record.directory}/${stream}`),
    hasEnded: () => record.ended,
    withSegments(use) {
      const sandbox = { directory: record.directory, volumes: [] };
      const files: OpenFile[] = [];
      const times = new OutputTimes(sandbox);
      try {
        if (!openNewestFirst(sandbox, stream, () => false, files))
          throw new Error('the output is being rotated');
        const written = files.filter(({ stats }) => stats.size > 0).reverse();
        const before = ids;
        ids = new Map(written.map((file) => [file.stats.ino, lastingId(file, times, before)]));
        return use(written.map((file) => segmentOf(file, ids.get(file.stats.ino)!, times)));
      } finally {
        times.close();
        for (const { fd } of files) fs.closeSync(fd);
      }
    },
  };
}

/** Returns a file's id, which stays the same if the task deletes the file's time index. A new id would look like a rotation. */
function lastingId(file: OpenFile, times: OutputTimes, byInode: ReadonlyMap<number, number>): number {
  const [id, { ino }] = [times.fileId(file), file.stats];
  return id === fileNumber(0, ino) ? (byInode.get(ino) ?? id) : id;
}

function segmentOf(file: OpenFile, id: number, times: OutputTimes): LogFileSegment {
  return {
    file: id,
    size: file.stats.size,
    changedMs: file.stats.mtimeMs,
    read(offset, maxBytes) {
      const { length, marks } = times.span(file, offset, maxBytes);
      return { data: readAt(file, offset, length), marks };
    },
  };
}
