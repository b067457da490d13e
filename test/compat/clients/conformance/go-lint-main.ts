// `npm run check -- go`: checks the Go client, the benchmark's Go program and the schemas, and installs the tools.
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { expectedBufFindings } from '../../../support/removed-from-wire.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { PREVIOUS, extractRelease } from '../../upgrade/release.js';
import { GO_LOAD_MODULE, GO_MODULE, buf, generateGoStubs, goEnv, goProgram } from './go-tools.js';

const env = goEnv(goProgram('honnef.co/go/tools/cmd/staticcheck@v0.8.2'));

/** Runs a command in the Go module. `remedy` is printed if it fails. It may fail if `isExpected` holds for each line. */
function check(
  name: string,
  [command, ...args]: readonly string[],
  remedy = '',
  isExpected: (line: string) => boolean = () => false,
): void {
  const { status, stdout, stderr, error } = spawnSync(command!, args, {
    cwd: GO_MODULE,
    env,
    encoding: 'utf8',
  });
  if (error !== undefined) throw error;
  const isOk = status === 0 || `${stdout}${stderr}`.trim().split('\n').every(isExpected);
  console.log(isOk ? `${name}: ok` : `${name}: FAILED\n${stdout}${stderr}${remedy}`);
  if (!isOk) process.exitCode = 1;
}

const scratch = tempDirectory();
extractRelease(PREVIOUS, scratch.path, 'protos');
// FILE is buf's strictest category.
const rules = { version: 'v2', breaking: { use: ['FILE'] } };
const against = ['--against', path.join(scratch.path, 'protos'), '--config', JSON.stringify(rules)];
const expected = expectedBufFindings();
check(
  'buf breaking',
  ['env', '-C', '../../protos', buf(), 'breaking', ...against],
  'Only what test/unit/protocol/wire/golden/removed.txt lists may be removed.',
  (line) => expected.some((finding) => line.endsWith(finding)),
);

generateGoStubs(scratch.path);
check(
  'the Go stubs',
  ['diff', '-rq', 'proto', path.join(scratch.path, 'proto')],
  'The stubs are older than protos/. Run `npm run stubs`, and commit the result.',
);
scratch.remove();

check('gofmt', ['gofmt', '-d', '.'], `Run \`gofmt -w ${GO_MODULE}\`.`);
check('go vet', ['go', 'vet', '-tags=cluster', './...']);
check('staticcheck', ['staticcheck', '-tags=cluster', './...']);
const inLoadModule = ['env', '-C', path.resolve(GO_LOAD_MODULE)];
check(
  'gofmt of the load program',
  [...inLoadModule, 'gofmt', '-d', '.'],
  `Run \`gofmt -w ${GO_LOAD_MODULE}\`.`,
);
check('go vet of the load program', [...inLoadModule, 'go', 'vet', '.']);
check('staticcheck of the load program', [...inLoadModule, 'staticcheck', '.']);
check('go test', ['go', 'test', './...']);
