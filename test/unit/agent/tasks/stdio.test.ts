import assert from 'node:assert/strict';
import fs from 'node:fs';
import { drain, openPipes, openTerminal } from '../../../../lib/agent/tasks/nested/stdio.js';
import { eventually } from '../../../support/eventually.js';

describe('the output of a nested process that has exited', () => {
  it('is whole, also if a slow reader has left several pieces waiting', async () => {
    const stdio = openPipes({ uid: process.getuid!(), gid: process.getgid!() });
    try {
      const output = stdio.outputs[0]!;
      output.stream.pause().read(0);
      for (const [i, piece] of ['one ', 'two '].entries()) {
        fs.writeSync(stdio.childFds[1]!, piece);
        await eventually(() => output.stream.readableLength === 4 * (i + 1), 60_000);
      }
      fs.writeSync(stdio.childFds[1]!, 'three');
      assert.equal(Buffer.concat(drain(output)).toString(), 'one two three');
    } finally {
      stdio.spawned();
      stdio.close();
    }
  });
});

describe('the terminal of a runtime that relays it to a container', () => {
  it('passes on early input and its end as they are', async () => {
    const stdio = openTerminal({ uid: process.getuid!(), gid: process.getgid!() }, true);
    try {
      await new Promise((done) => stdio.input.end('yes\r', () => done(null)));
      let read = '';
      while (!read.endsWith('\n') && !read.endsWith('\u0004')) {
        const buffer = Buffer.alloc(16);
        read += buffer.toString('latin1', 0, fs.readSync(stdio.childFds[0]!, buffer));
      }
      assert.equal(read, 'yes\r\u0004');
    } finally {
      stdio.close();
    }
  });
});
