/** Downloads software with the user's own tools, whose settings choose the registry. */
import { execFile } from 'node:child_process';
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { TepuiError } from '../base/index.js';
import type { Software } from './schema.js';

export type Environment = Readonly<Record<string, string | undefined>>;

const COPY_DEPENDENCIES = 'org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies';
const LINES_SHOWN = 12;

export function coordinatesOf({ maven, pip, conda }: Software): readonly string[] {
  return (maven ?? pip ?? conda)!;
}

function pomOf({ maven = [], exclude }: Software): string {
  const named = (text: string): string => {
    const tags = ['groupId', 'artifactId', 'version', 'classifier'];
    return text
      .split(':')
      .map((part, i) => `<${tags[i]}>${part}</${tags[i]}>`)
      .join('');
  };
  const exclusions = exclude.map((one) => `<exclusion>${named(one)}</exclusion>`).join('');
  const dependencies = maven.map(
    (one) => `<dependency>${named(one)}<exclusions>${exclusions}</exclusions></dependency>`,
  );
  return `<project><modelVersion>4.0.0</modelVersion>${named('tepui:software:1')}<dependencies>${dependencies.join('')}</dependencies></project>`;
}

/** Fills `parent/key`, and may leave other files in `parent`. Throws USAGE. */
export async function download(
  key: string,
  software: Software,
  parent: string,
  env: Environment,
): Promise<void> {
  const target = path.join(parent, key);
  const coordinates = coordinatesOf(software);
  const run = (tool: string, args: readonly string[]): Promise<void> =>
    new Promise((resolve, reject) => {
      execFile(tool, args, { env, maxBuffer: 64 << 20 }, (cause, stdout, stderr) => {
        if (cause === null) return resolve();
        const output = (stdout + stderr).trim().split('\n').slice(-LINES_SHOWN).join('\n');
        const message =
          cause.code === 'ENOENT'
            ? `${key} is downloaded with ${tool}, which is not on PATH. Install it, or give --archive ${key}=FILE`
            : `${tool} could not download ${coordinates.join(', ')}:\n${output}`;
        reject(new TepuiError('USAGE', message, { cause }));
      });
    });
  if (software.maven !== undefined) {
    const pom = path.join(parent, 'pom.xml');
    await writeFile(pom, pomOf(software));
    const flags = ['-DincludeScope=runtime', `-DoutputDirectory=${target}`];
    await run('mvn', ['--batch-mode', '--quiet', '--file', pom, COPY_DEPENDENCIES, ...flags]);
  } else if (software.pip !== undefined) {
    const { python } = software;
    const wheels = python === undefined ? [] : ['--python-version', python, '--only-binary', ':all:'];
    const flags = ['--quiet', '--no-deps', '--no-compile', ...wheels];
    await run('pip', ['install', ...flags, '--target', target, ...coordinates]);
  } else {
    const flags = ['--quiet', '--yes', '--no-deps', '--always-copy', '--no-pyc', '--channel', 'conda-forge'];
    if (software.prefix !== undefined) flags.push('--relocate-prefix', software.prefix);
    await run('micromamba', ['create', ...flags, '--prefix', target, ...coordinates]);
    // It records the time and the directory of the download.
    await rm(path.join(target, 'conda-meta'), { recursive: true, force: true });
  }
}
