import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { checkProgram } from '../../../../lib/agent/images/runtime/program.js';
import { tempDirectory } from '../../../support/temp-directory.js';

describe('the program of a container', () => {
  let image: ReturnType<typeof tempDirectory>;
  const check = (program: string, ...mountPoints: string[]): void =>
    checkProgram(image.path, { args: [program], env: ['PATH=/opt/bin:/bin'], cwd: '/usr' }, mountPoints);

  before(() => {
    image = tempDirectory();
    fs.mkdirSync(path.join(image.path, 'usr/bin'), { recursive: true });
    fs.writeFileSync(path.join(image.path, 'usr/bin/httpd'), '');
    fs.symlinkSync('/usr/bin', path.join(image.path, 'bin'));
    fs.symlinkSync('/data/tool', path.join(image.path, 'usr/bin/tool'));
  });

  after(() => image.remove());

  it('is refused if its working directory is a file', () => {
    const program = { args: ['/bin/httpd'], env: [], cwd: '/bin/httpd' };
    assert.throws(() => checkProgram(image.path, program, []), /"\/bin\/httpd" is a file in the image/);
  });

  it("is looked for in the image, and not among the host's files", () => {
    for (const program of ['httpd', '/bin/httpd', './bin/httpd']) check(program);
    assert.throws(() => check('htpd'), /no program "htpd" on its PATH; correct the command/);
    assert.throws(() => check('/bin/sh'), /write the command as a list/);
  });

  it("needs its script's interpreter, unless a mount hides the script", () => {
    const script = (text: string): string => {
      fs.writeFileSync(path.join(image.path, 'start'), text, { mode: 0o755 });
      return '/start';
    };
    check(script('#! /bin/httpd -e\r\n'));
    assert.throws(() => check(script('#!/bin/httpd\r\n')), /"\/start" has Windows line endings/);
    assert.throws(
      () => check(script('#!/bin/bash\n')),
      /"\/start" needs "\/bin\/bash", which the image lacks/,
    );
    check('/start', '/start');
  });

  it('may come from a mount', () => {
    for (const [program, mountPoint] of [
      ['new', '/opt'],
      ['tool', '/data'],
      ['/usr/bin/new', '/bin/new'],
    ] as const) {
      check(program, mountPoint);
      assert.throws(() => check(program, '/other'), /has no program/);
    }
  });
});
