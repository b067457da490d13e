import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { runTool } from '../frameworks/install.js';
import { SOFTWARE_DIR, type PackageCluster } from './cluster.js';

const PROGRAMS = fileURLToPath(new URL('../../../test/catalog/programs', import.meta.url));
const QUICK = '-J-XX:TieredStopAtLevel=1';

/** Compiles a class of programs/ against the jars of a package, as its user would. Returns the jar. */
export async function jarOf(
  cluster: PackageCluster,
  program: string,
  ...fetch: readonly string[]
): Promise<string> {
  const directory = path.join(cluster.cluster.dir, program);
  mkdirSync(directory);
  const fetched = await cluster.tepui('catalog', 'fetch', ...fetch, '--software-dir', SOFTWARE_DIR);
  const [, key, archive] = /^(\w+)=(.*)#/m.exec(fetched)!;
  runTool('tar', ['-xf', archive!, '-C', directory]);
  const [classes, jar] = [path.join(directory, 'classes'), path.join(directory, 'program.jar')];
  const source = path.join(PROGRAMS, `${program}.java`);
  runTool('javac', [QUICK, '-proc:none', '-cp', `${directory}/${key}/*`, '-d', classes, source]);
  runTool('jar', [QUICK, 'cf', jar, '-C', classes, '.']);
  return jar;
}
