// Installs what builds and checks clients/go, at pinned versions.
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { cached, condaPackage, runTool } from '../../frameworks/install.js';
import type { ProgramCommand } from './rig.js';

export const GO_MODULE = 'clients/go';
/** The load program of `npm run bench -- coordination`. */
export const GO_LOAD_MODULE = 'bench/coordination/loads/go';

/** The directory of the Go on PATH if that is 1.26 or later, or else of one from conda-forge. */
export function goDirectory(): string {
  const { stdout } = spawnSync('go', ['env', 'GOVERSION', 'GOROOT'], { encoding: 'utf8' });
  const [, minor, root] = /^go1\.(\d+).*\n(.*)\n$/.exec(stdout ?? '') ?? [];
  return Number(minor) >= 26 ? path.join(root!, 'bin') : condaPackage('go-nocgo=1.26.2');
}

/** This process's environment, with Go and these directories first on PATH. */
export function goEnv(...directories: readonly string[]): NodeJS.ProcessEnv {
  return { ...process.env, PATH: [...directories, goDirectory(), process.env['PATH']].join(path.delimiter) };
}

/** The flag for the race detector, unless the host lacks the C compiler that it needs. */
export function raceFlags(): string[] {
  return runTool('go', ['env', 'CGO_ENABLED'], goEnv()).trim() === '1' ? ['-race'] : [];
}

/** Builds `package@version`. Returns the directory that holds the program. */
export function goProgram(spec: string): string {
  return cached(`go-${spec}`, (GOBIN) => runTool('go', ['install', spec], { ...goEnv(), GOBIN }));
}

/** Builds the Go client's conformance program in a directory. */
export function goConformanceProgram(directory: string): ProgramCommand {
  const program = path.join(directory, 'conformance');
  runTool('go', ['build', '-C', GO_MODULE, ...raceFlags(), '-o', program, './internal/conformance'], goEnv());
  return ['env', 'GORACE=halt_on_error=1', program];
}

export function buf(): string {
  return path.join(condaPackage('buf=1.66.0'), 'buf');
}

/** Writes the stubs to the subdirectory `proto` of `directory`. */
export function generateGoStubs(directory: string): void {
  const env = goEnv(
    goProgram('google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.12'),
    goProgram('google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.6.2'),
  );
  runTool(
    buf(),
    ['generate', '--clean', '--template', `${GO_MODULE}/buf.gen.yaml`, '--output', directory],
    env,
  );
}
