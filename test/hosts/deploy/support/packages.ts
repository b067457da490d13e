import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { release } from '../../../../lib/interfaces/cli/index.js';
import { read } from '../../../unit/docs/pages.js';
import { condaPackage, runTool } from '../../../compat/frameworks/install.js';
import { tempDirectory } from '../../../support/temp-directory.js';
import { debianPackages } from '../../../support/debian-packages.js';
import { DEPLOY, fileIn } from './tools.js';

export const VERSION: string = (JSON.parse(read('package.json')) as { version: string }).version;
export const NEXT_VERSION: string = `${parseInt(VERSION, 10) + 1}.0.0`;
/** The release name of this checkout, which includes its commit. */
export const RELEASE: string = release();
export const NEXT_RELEASE: string = RELEASE.replace(VERSION, NEXT_VERSION);

/** A script that makes the installed files report release 0.5.0. */
export const PRETEND_0_5: string = `sed -i 's/"version": "${VERSION}"/"version": "0.5.0"/' /opt/tepui/package.json`;

/** Set TEPUI_PACKAGES to the output directory of build.sh to skip the build. */
let directory = process.env['TEPUI_PACKAGES'];

/** Returns the directory with this checkout's packages, which are built at the first call. */
export function packagesDirectory(formats: readonly string[] = ['deb', 'rpm', 'image']): string {
  if (directory !== undefined) return directory;
  debianPackages('umoci');
  return (directory = buildPackages([], formats));
}

/** Builds packages into a directory that lasts as long as this process, and returns that directory. */
export function buildPackages(flags: readonly string[], formats: readonly string[]): string {
  const built = tempDirectory();
  process.on('exit', () => built.remove());
  const PATH = [process.env['PATH'], ...(formats.includes('rpm') ? [condaPackage('rpm-tools')] : [])].join(
    ':',
  );
  runTool(path.join(DEPLOY, 'packages/build.sh'), ['--fast', ...flags, built.path, ...formats], {
    ...process.env,
    PATH,
  });
  return built.path;
}

export function debianPackage(): string {
  return fileIn(packagesDirectory(), '.deb');
}

/** Returns a package with the same code but a higher version. test/compat/upgrade covers releases whose code differs. */
export function nextDebianPackage(): string {
  const next = path.join(packagesDirectory(), 'next');
  const [tree, file] = [path.join(next, 'tree'), path.join(next, 'tepui.deb')];
  if (existsSync(file)) return file;
  mkdirSync(next, { recursive: true });
  runTool('dpkg-deb', ['--raw-extract', debianPackage(), tree]);
  for (const name of ['DEBIAN/control', 'opt/tepui/package.json']) {
    const text = readFileSync(path.join(tree, name), 'utf8');
    writeFileSync(
      path.join(tree, name),
      text.replace(/(?<=^Version: |^ {2}"version": ")[^"\n]+/m, NEXT_VERSION),
    );
  }
  runTool('dpkg-deb', ['-Znone', '--build', tree, file]);
  return file;
}
