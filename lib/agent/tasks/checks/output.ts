// Collects a bounded part of what a check prints or answers.
import fs from 'node:fs';
import type { IncomingMessage } from 'node:http';
import net from 'node:net';
import { drain, openPipe } from '../nested/stdio.js';

/** How much of a check's output is kept, which is as much as Docker keeps. */
const KEPT_BYTES = 4096;
/** Reading pauses after this many bytes, so that a command that prints endlessly cannot keep the agent busy. */
const BURST_BYTES = 2 ** 20;
const PAUSE_MS = 20;
/** How long to read the body of an HTTP check's response. The body is only for diagnosis, so the wait is short. */
const BODY_MS = 500;

export interface OutputCapture {
  /** The descriptor to pass as the command's stdout and stderr. */
  readonly fd: number;
  /** Closes the pipe, and returns the last `KEPT_BYTES` of the output. Call it once. */
  close(): string;
}

export function captureOutput(): OutputCapture {
  const { read, write } = openPipe();
  // Let the task's user reopen the pipe as /dev/stderr.
  if (process.platform === 'linux') fs.fchmodSync(write, 0o622);
  const stream = new net.Socket({ fd: read, readable: true, writable: false });
  let kept = Buffer.alloc(0);
  let burstBytes = 0;
  const keep = (chunk: Buffer): void => {
    kept = Buffer.concat([kept, chunk.subarray(-KEPT_BYTES)]).subarray(-KEPT_BYTES);
  };
  stream
    .on('error', () => {})
    .on('data', (chunk: Buffer) => {
      keep(chunk);
      burstBytes += chunk.length;
      if (burstBytes < BURST_BYTES) return;
      burstBytes = 0;
      stream.pause();
      setTimeout(() => stream.resume(), PAUSE_MS).unref();
    });
  return {
    fd: write,
    close() {
      fs.closeSync(write);
      for (const chunk of drain({ type: 'STDOUT', stream, fd: read })) keep(chunk);
      stream.destroy();
      return kept.toString();
    },
  };
}

/** Resolves with the beginning of the body, and closes the response. */
export function readBody(response: IncomingMessage): Promise<string> {
  return new Promise((resolve) => {
    let kept = Buffer.alloc(0);
    const timer = setTimeout(() => response.destroy(), BODY_MS);
    response
      .on('error', () => {})
      .on('data', (chunk: Buffer) => {
        kept = Buffer.concat([kept, chunk.subarray(0, KEPT_BYTES - kept.length)]);
        if (kept.length === KEPT_BYTES) response.destroy();
      });
    response.once('close', () => {
      clearTimeout(timer);
      resolve(kept.toString());
    });
  });
}
