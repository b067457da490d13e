import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { LogFile } from '../../../../lib/programs/node/log-file.js';
import { eventually } from '../../../support/eventually.js';
import { fileLogger } from '../../../../lib/programs/node/logging.js';
import { withDirectory } from '../../consensus/storage/helpers.js';

describe('the log of a process', () => {
  it('has debug lines only while it is verbose, also from a child logger made earlier', () =>
    withDirectory((directory) => {
      const logger = fileLogger(directory, 'info', {});
      const child = logger.child({ part: 'a' });
      for (const [i, verbose] of [false, true, false].entries()) {
        logger.setVerbose(verbose);
        child.debug({}, `line ${i}`);
      }
      assert.deepEqual(readFileSync(`${directory}/log.jsonl`, 'utf8').match(/line \d/g), ['line 1']);
      return Promise.resolve();
    }));

  it('has all lines in order after an exit, although they were written in the background', () =>
    withDirectory((directory) => {
      const module = new URL('../../../../lib/programs/node/logging.js', import.meta.url).href;
      const program = `const logger = (await import('${module}')).fileLogger('${directory}', 'info', {});
        logger.writeInBackground();
        for (let line = 0; line < 5; line++) logger.info({}, 'line ' + line);
        process.exit(0);`;
      execFileSync(process.execPath, ['--input-type=module', '-e', program]);
      const lines = readFileSync(`${directory}/log.jsonl`, 'utf8').match(/(?<=line )\d/g);
      assert.deepEqual(lines, ['0', '1', '2', '3', '4']);
      return Promise.resolve();
    }));

  it('is rotated while it is written in the background', () =>
    withDirectory(async (directory) => {
      const file = new LogFile(directory, { maxFileMb: 0.01, maxFiles: 2 });
      file.writeInBackground();
      for (const letter of 'ab') file.write(letter.repeat(6000));
      await eventually(() => readFileSync(`${directory}/log.jsonl`, 'utf8') === 'b'.repeat(6000), 30_000);
      assert.equal(readFileSync(`${directory}/log.jsonl.1`, 'utf8'), 'a'.repeat(6000));
    }));

  it('ends nobody when the disk is full', () =>
    withDirectory((directory) => {
      symlinkSync('/dev/full', `${directory}/log.jsonl`);
      const logger = fileLogger(directory, 'info', {});
      for (let line = 0; line < 3; line++) logger.error({ line }, 'the process ends');
      return Promise.resolve();
    }));
});
