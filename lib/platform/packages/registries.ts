/** Downloads software from Maven's, Python's and conda's registries. */
import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { DownloadTools } from './download-tools.js';
import { LINUX_MACHINES } from './platforms.js';
import type { PackageSoftware } from './schema.js';

const COPY_DEPENDENCIES = 'org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies';
/** The oldest glibc that an agent can have, since Node itself needs this version. */
const AGENTS_GLIBC = '2.28';
/** The platform tags of wheels that run with that glibc. pip accepts only the tags that it is given. */
const WHEEL_TAGS = ['manylinux_2_28', 'manylinux_2_24', 'manylinux_2_17', 'manylinux2014'];

export function coordinatesOf({ maven, pip, conda }: PackageSoftware): readonly string[] {
  return (maven ?? pip ?? conda)!;
}

function pomOf({ maven = [], exclude }: PackageSoftware): string {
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

/**
 * Downloads software into `parent/key`, and may leave other files in `parent`. The default `platform` is this host's.
 * Throws USAGE.
 */
export async function download(
  key: string,
  software: PackageSoftware,
  parent: string,
  tools: DownloadTools,
  platform: string | undefined,
): Promise<void> {
  const target = path.join(parent, key);
  const coordinates = coordinatesOf(software);
  if (software.maven !== undefined) {
    const pom = path.join(parent, 'pom.xml');
    await writeFile(pom, pomOf(software));
    const flags = ['-DincludeScope=runtime', `-DoutputDirectory=${target}`];
    await tools.run(
      'mvn',
      ['--batch-mode', '--quiet', '--file', pom, COPY_DEPENDENCIES, ...flags],
      coordinates,
    );
  } else if (software.pip !== undefined) {
    const { python } = software;
    const flags = ['--quiet', '--no-deps'];
    if (platform !== undefined)
      flags.push(...WHEEL_TAGS.map((tag) => `--platform=${tag}_${LINUX_MACHINES.get(platform)}`));
    if (python !== undefined) {
      // Download first: an older pip's `install` checks a wheel against pip's own Python, while `download` checks it
      // against the given one.
      const wheels = path.join(parent, '.wheels');
      flags.push('--python-version', python, '--only-binary', ':all:');
      await tools.run('pip', ['download', ...flags, '--dest', wheels, ...coordinates], coordinates);
      flags.push('--ignore-requires-python', '--no-index', '--find-links', wheels);
    }
    await tools.run(
      'pip',
      ['install', ...flags, '--no-compile', '--target', target, ...coordinates],
      coordinates,
    );
  } else {
    const flags = ['--yes', '--no-deps', '--always-copy', '--no-pyc', '--channel', 'conda-forge'];
    if (software.prefix !== undefined) flags.push('--relocate-prefix', software.prefix);
    if (platform !== undefined) flags.push('--platform', platform);
    // Without this, micromamba would choose builds for this host's glibc, and macOS has none.
    const env = platform === undefined ? {} : { CONDA_OVERRIDE_GLIBC: AGENTS_GLIBC };
    await tools.run('micromamba', ['create', ...flags, '--prefix', target, ...coordinates], coordinates, env);
    // Remove conda's metadata, which records the time and the directory of the download.
    await rm(path.join(target, 'conda-meta'), { recursive: true, force: true });
  }
}
