import fs from 'node:fs';
import type { Clock } from '../../../base/primitives/index.js';
import { fileNumber, logOrigin, type SourceFields } from '../lines.js';
import { FileLog, fileStamp, type LogFileSegment } from './file-log.js';

/** Returns the log of this master or agent. Only this thread rotates the files, so they do not change during a read. */
export function processLog(file: string, fields: SourceFields, clock: Clock): FileLog {
  const withSegments = <T>(use: (segments: readonly LogFileSegment[]) => T): T => {
    const fds: number[] = [];
    try {
      for (let name = file; fs.existsSync(name); name = `${file}.${fds.length}`)
        fds.unshift(fs.openSync(name, 'r'));
      return use(fds.map(segmentOf).filter(({ size }) => size > 0));
    } finally {
      for (const fd of fds) fs.closeSync(fd);
    }
  };
  const origin = logOrigin(fields.source, fields.host ?? '');
  return new FileLog({ origin, fields, stamp: () => fileStamp(file), withSegments, timeOf }, clock);
}

function timeOf(line: string): number {
  return Number(/"time":(\d{13}),/.exec(line)?.[1] ?? 0);
}

function segmentOf(fd: number): LogFileSegment {
  const { size, ino, mtimeMs } = fs.fstatSync(fd);
  const read = (offset: number, maxBytes: number): { data: Buffer } => {
    const data = Buffer.allocUnsafe(Math.min(maxBytes, size - offset));
    return { data: data.subarray(0, fs.readSync(fd, data, 0, data.length, offset)) };
  };
  return { file: fileNumber(timeOf(read(0, 40).data.toString()), ino), size, changedMs: mtimeMs, read };
}
