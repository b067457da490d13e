import assert from 'node:assert/strict';
import path from 'node:path';
import { tempDirectory } from '../../support/temp-directory.js';
import { DEPLOY, ansibleTools, inToolsRoot, runOffline } from './support/tools.js';

describe('the files under deploy/', () => {
  it('have a cookbook that Ruby parses and RuboCop accepts', () => {
    const scratch = tempDirectory();
    try {
      const script = `cd ${DEPLOY}/chef; find . -name '*.rb' -exec ruby -wc {} ';'; rubocop --cache false`;
      assert.match(
        inToolsRoot(scratch.path, [DEPLOY], script),
        /^(Syntax OK\n){3}.*3 files inspected, no offenses/s,
      );
    } finally {
      scratch.remove();
    }
  });

  it('pass yamllint', () => {
    // Prettier decides on spaces and line lengths, and cloud-init demands "#cloud-config".
    const rules = '{extends: default, rules: {line-length: disable, braces: disable, comments: disable}}';
    const directories = ['ansible', 'cloud', 'compose', 'salt'].map((name) => path.join(DEPLOY, name));
    assert.equal(
      runOffline(path.join(ansibleTools(), 'yamllint'), ['--strict', '-d', rules, ...directories]),
      '',
    );
  });
});
