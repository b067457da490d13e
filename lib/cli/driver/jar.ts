import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, readdir, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { TepuiError } from '../../base/index.js';
import { runJdkTool, type Environment } from './jdk.js';
import { findMesosJar, type MesosJar } from './mesos-jar.js';

const SOURCES = fileURLToPath(new URL('../../../../drivers/java', import.meta.url));

export interface DriverJar {
  readonly jar: string;
  /** The framework's jar that the driver is compiled against. */
  readonly mesosJar: string;
}

/**
 * The driver jar for the Mesos jar in `directory`, from the user's cache. It is compiled against that jar, because
 * the generated protobuf classes differ with each release and packaging. Throws USAGE.
 */
export async function driverJar(directory: string, env: Environment): Promise<DriverJar> {
  const mesos = await findMesosJar(directory);
  const sources = [...(await javaFiles('src')), ...(await javaFiles(mesos.variant))];
  const hash = createHash('sha256').update(mesos.content);
  for (const source of sources) hash.update(await readFile(source));
  const cache = path.resolve(env['XDG_CACHE_HOME'] || path.join(env['HOME'] || homedir(), '.cache'), 'tepui');
  const jar = path.join(cache, `tepui-driver-${hash.digest('hex').slice(0, 12)}.jar`);
  if (!existsSync(jar)) await build(jar, sources, directory, mesos, env);
  return { jar, mesosJar: path.resolve(directory, mesos.classPath[0]) };
}

async function javaFiles(folder: string): Promise<string[]> {
  const root = path.join(SOURCES, folder);
  const names = (await readdir(root, { recursive: true })).filter((name) => name.endsWith('.java'));
  return names.sort().map((name) => path.join(root, name));
}

async function build(
  jar: string,
  sources: readonly string[],
  directory: string,
  { classPath }: MesosJar,
  env: Environment,
): Promise<void> {
  const version = await runJdkTool('javac', ['-version'], {
    cwd: directory,
    env,
    failure: 'javac does not start',
  });
  const target = /^javac 1\.8/m.test(version) ? [] : ['--release', '8'];
  const scratch = await scratchBeside(jar);
  try {
    const classes = path.join(scratch, 'classes');
    await mkdir(classes);
    // No annotation processor and no source file of the framework's jars takes part.
    const flags = [...target, '-proc:none', '-sourcepath', classes, '-g', '-nowarn', '-d', classes];
    const jars = classPath.map((name) => `./${name}`).join(path.delimiter);
    await runJdkTool('javac', [...flags, '-cp', jars, ...sources], {
      cwd: directory,
      env,
      failure:
        `The driver does not compile against ${path.join(directory, classPath[0])}. It needs Mesos 1.4 or later, ` +
        'and protobuf-java in the same directory unless the Mesos jar includes it',
    });
    await runJdkTool('jar', ['cf', '../driver.jar', '.'], {
      cwd: classes,
      env,
      failure: `Cannot write ${jar}`,
    });
    // A concurrent command sees the whole jar or none.
    await rename(path.join(scratch, 'driver.jar'), jar);
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

async function scratchBeside(jar: string): Promise<string> {
  try {
    await mkdir(path.dirname(jar), { recursive: true });
    return await mkdtemp(`${jar}.build-`);
  } catch (cause) {
    const message = `Cannot write ${jar}: ${(cause as Error).message}. Set XDG_CACHE_HOME to a writable directory`;
    throw new TepuiError('USAGE', message, { cause });
  }
}
