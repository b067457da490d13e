// Installs the third-party software that tests in this folder run. Each function installs on first use, into a cache
// outside the repository, and throws with the installer's output when it cannot.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { exclusively } from '../support/host-lock.js';

export const CACHE: string = path.join(
  process.env['XDG_CACHE_HOME'] ?? path.join(homedir(), '.cache'),
  'tepui-tests',
);

/** Runs a program to its end and returns its standard output. Throws if it is missing or fails. */
export function runTool(command: string, args: readonly string[], env = process.env): string {
  const result = spawnSync(command, args, { encoding: 'utf8', env, maxBuffer: 64 * 1024 * 1024 });
  if (result.error !== undefined) {
    throw new Error(`Cannot run ${command}; install it and put it on PATH`, { cause: result.error });
  }
  if (result.status !== 0) {
    const output = (result.stdout + result.stderr).slice(-4000);
    throw new Error(`${command} ${args.join(' ')} exited with ${result.status}:\n${output}`);
  }
  return result.stdout;
}

/** The cache directory `name`, filled by `install` unless an earlier call completed. */
export function cached(name: string, install: (directory: string) => void): string {
  const directory = path.join(CACHE, name.replaceAll(/[^\w.-]+/g, '-'));
  const marker = `${directory}.installed`;
  mkdirSync(CACHE, { recursive: true });
  exclusively(`${directory}.lock`, () => {
    if (existsSync(marker) && existsSync(directory)) return;
    for (const one of [marker, directory]) rmSync(one, { recursive: true, force: true });
    install(directory);
    writeFileSync(marker, '');
  });
  return directory;
}

function onPath(program: string): string | undefined {
  return (process.env['PATH'] ?? '')
    .split(path.delimiter)
    .map((directory) => path.join(directory, program))
    .find((file) => existsSync(file));
}

/** Installs `name=version` from conda-forge with micromamba. Returns the directory that holds its programs. */
export function condaPackage(spec: string): string {
  const prefix = cached(`conda-${spec}`, (directory) =>
    runTool('micromamba', ['create', '--quiet', '--yes', '-p', directory, '-c', 'conda-forge', spec]),
  );
  return path.join(prefix, 'bin');
}

/** Installs `name@version` from npm, without install scripts. Returns the `node_modules` that holds it. */
export function npmPackage(spec: string): string {
  const flags = ['--no-audit', '--no-fund', '--ignore-scripts', '--no-save'];
  const prefix = cached(`npm-${spec}`, (directory) =>
    runTool('npm', ['install', '--prefix', directory, ...flags, spec]),
  );
  return path.join(prefix, 'node_modules');
}

/** The Python 3 on PATH, or else one from conda-forge. */
export function python(): string {
  const program = onPath('python3') ?? path.join(condaPackage('python=3.11'), 'python3');
  // Tasks do not inherit the variables that a version manager's shim needs.
  return runTool(program, ['-c', 'import sys; print(sys.executable)']).trim();
}

/** Installs `name==version` from PyPI, without its dependencies. Returns the directory for PYTHONPATH. */
export function pipPackage(spec: string): string {
  const flags = ['--quiet', '--disable-pip-version-check', '--no-deps', '--no-compile'];
  return cached(`pip-${spec}`, (directory) =>
    runTool(python(), ['-m', 'pip', 'install', ...flags, '--target', directory, spec]),
  );
}

/** Installs these from PyPI with their dependencies. Returns the directory for PYTHONPATH; its programs are in `bin`. */
export function pipPackages(specs: readonly string[]): string {
  const flags = ['--quiet', '--disable-pip-version-check', '--no-compile'];
  return cached(`pip-all-${specs.join('-')}`, (directory) =>
    runTool(python(), ['-m', 'pip', 'install', ...flags, '--target', directory, ...specs]),
  );
}

/** JAVA_HOME of a JDK from 8 to 17, which Spark 3.5 needs: the one on PATH, or else one from conda-forge. */
export function javaHome(): string {
  const found = onPath('javac');
  const fits = found !== undefined && /^javac (1\.8|9|1[0-7])\b/.test(runTool(found, ['-version']));
  const javac = fits ? found : path.join(condaPackage('openjdk=17'), 'javac');
  return path.dirname(path.dirname(realpathSync(javac)));
}

/** Downloads `group:artifact:version` and its dependencies from Maven Central. Returns the directory of the jars. */
export function mavenJars(coordinates: string): string {
  const [group, artifact, version] = coordinates.split(':');
  const pom = `<project><modelVersion>4.0.0</modelVersion>
    <groupId>tepui</groupId><artifactId>download</artifactId><version>1</version>
    <dependencies><dependency>
      <groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version>
    </dependency></dependencies></project>`;
  return cached(`maven-${coordinates}`, (directory) => {
    const goal = 'org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies';
    mkdirSync(directory);
    writeFileSync(path.join(directory, 'pom.xml'), pom);
    maven(['--file', directory, goal, `-DoutputDirectory=${directory}`]);
  });
}

/** Downloads the one jar `group:artifact:version:jar:classifier` from Maven Central. Returns its path. */
export function mavenJar(coordinates: string): string {
  const [, artifact, version, , classifier] = coordinates.split(':');
  const found = cached(`maven-${coordinates}`, (directory) => {
    const goal = 'org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy';
    maven([goal, `-Dartifact=${coordinates}`, `-DoutputDirectory=${directory}`]);
  });
  return path.join(found, `${artifact}-${version}-${classifier}.jar`);
}

function maven(args: readonly string[]): void {
  const mvn = onPath('mvn') ?? path.join(condaPackage('maven'), 'mvn');
  const env = { ...process.env, JAVA_HOME: javaHome() };
  // Maven does not lock its local repository.
  exclusively(path.join(CACHE, 'maven.lock'), () => runTool(mvn, ['--batch-mode', '--quiet', ...args], env));
}

/** SPARK_HOME of Apache Spark, as PyPI ships it. */
export function sparkHome(version: '3.5.10' | '4.0.5' = '3.5.10'): string {
  return path.join(pipPackage(`pyspark==${version}`), 'pyspark');
}
