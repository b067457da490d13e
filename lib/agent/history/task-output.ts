import fs from 'node:fs';
import { originOf, type SourceFields } from '../../history/index.js';
import { fileStamp, type LogFiles, type Segment } from '../../history/ship/index.js';
import { readAt, type OpenFile } from '../confined/index.js';
import { openNewestFirst } from '../logs/output.js';
import type { SandboxRecord } from '../logs/records.js';
import { OutputTimes } from '../logs/times.js';

/** A task's stdout or stderr. */
export function taskOutput(
  record: SandboxRecord,
  stream: 'stdout' | 'stderr',
  agent: Pick<SourceFields, 'agentId' | 'host'>,
  fullBytes: number,
): LogFiles {
  return {
    origin: originOf(record.id, stream),
    fields: { source: 'task', ...record.fields, ...agent, stream },
    fullBytes,
    stamp: () => fileStamp(`${record.directory}/${stream}`),
    hasEnded: () => record.ended,
    withSegments(use) {
      const sandbox = { directory: record.directory, volumes: [] };
      const files: OpenFile[] = [];
      const times = new OutputTimes(sandbox);
      try {
        if (!openNewestFirst(sandbox, stream, () => false, files)) throw new Error('the output is being rotated');
        const written = files.filter(({ stats }) => stats.size > 0).reverse();
        return use(written.map((file) => segmentOf(file, times)));
      } finally {
        times.close();
        for (const { fd } of files) fs.closeSync(fd);
      }
    },
  };
}

function segmentOf(file: OpenFile, times: OutputTimes): Segment {
  return {
    file: times.fileId(file),
    size: file.stats.size,
    changedMs: file.stats.mtimeMs,
    read(offset, maxBytes) {
      const { length, marks } = times.span(file, offset, maxBytes);
      return { data: readAt(file, offset, length), marks };
    },
  };
}
