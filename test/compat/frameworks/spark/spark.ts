import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { Program } from '../../../support/program.js';
import { javaHome, python } from '../install.js';
import { QUICK_JVM, SPARK, driverJar } from '../java/packagings.js';

export const JOB: string = fileURLToPath(
  new URL('../../../../../test/compat/frameworks/spark/job.py', import.meta.url),
);

/** What job.py computes: for each last digit, the sum of the 10,000 numbers below 100,000 that end in it. */
export const SUMS: readonly number[] = Array.from({ length: 10 }, (_, digit) => 499_950_000 + 10_000 * digit);

/** Where a partition of job.py ran. */
export interface Place {
  readonly agent: string;
  readonly executor: string;
}

/** Apache Spark, unmodified, with all its ports on loopback and its files in one directory. */
export class Spark {
  readonly jar: string;
  private readonly home: string;
  readonly confDir: string;
  private readonly directory: string;
  private readonly env: Readonly<Record<string, string>>;
  private readonly programs: Program[] = [];

  constructor(directory: string, packaging = SPARK) {
    this.jar = driverJar(packaging);
    this.home = path.dirname(packaging.directory());
    this.directory = directory;
    this.confDir = path.join(directory, 'conf');
    mkdirSync(this.confDir);
    this.env = {
      JAVA_HOME: javaHome(),
      JAVA_TOOL_OPTIONS: QUICK_JVM.join(' '),
      PYSPARK_PYTHON: python(),
      SPARK_CONF_DIR: this.confDir,
      SPARK_HOME: this.home,
      SPARK_LOCAL_IP: '127.0.0.1',
      SPARK_LOCAL_HOSTNAME: '127.0.0.1',
    };
  }

  /** Starts a program of Spark's bin directory. */
  start(name: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Program {
    const program = new Program(path.join(this.home, 'bin', name), args, { env: { ...this.env, ...env } });
    this.programs.push(program);
    return program;
  }

  /** Submits job.py, with one executor of one core on each of two agents. */
  submit(
    flags: readonly string[],
    more: Readonly<Record<string, string>> = {},
    env: NodeJS.ProcessEnv = {},
    job: string = JOB,
  ): Program {
    const conf: Record<string, string> = {
      'spark.ui.enabled': 'false',
      'spark.cores.max': '2',
      'spark.executor.cores': '1',
      'spark.executor.memory': '512m',
      // More than half of a dev agent in all, so that no agent takes both executors. Spark 3.5 reads the first name.
      'spark.mesos.executor.memoryOverhead': '1600',
      'spark.executor.memoryOverhead': '1600',
      'spark.driver.memory': '512m',
      ...more,
    };
    for (const [name, value] of Object.entries(this.env)) {
      conf[`spark.executorEnv.${name}`] = value;
      conf[`spark.mesos.driverEnv.${name}`] = value;
    }
    const settings = Object.entries(conf).flatMap(([name, value]) => ['--conf', `${name}=${value}`]);
    return this.start(
      'spark-submit',
      [...flags, '--driver-class-path', this.jar, ...settings, job, this.directory],
      env,
    );
  }

  /** Where both partitions of a stage are waiting, once they are. */
  places(stage: 'map' | 'reduce'): Place[] | undefined {
    const places = [0, 1].map((partition) => this.read(`${stage}-${partition}`) as Place | undefined);
    if (!places.every((place) => place !== undefined)) return undefined;
    return places.sort((a, b) => a.executor.localeCompare(b.executor));
  }

  proceed(stage: 'map' | 'reduce'): void {
    writeFileSync(path.join(this.directory, `${stage}-go`), '');
  }

  result(): number[] | undefined {
    return this.read('result.json') as number[] | undefined;
  }

  async stop(): Promise<void> {
    await Promise.all(this.programs.map((program) => program.kill()));
  }

  private read(name: string): unknown {
    const file = path.join(this.directory, name);
    return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : undefined;
  }
}

/** The lines of the package's `spark-env.sh` without which the dispatcher's drivers do not start. */
export function driverCoresWorkaround(): string {
  const file = new URL('../../../../../catalog/spark/package.yaml', import.meta.url);
  return /args=\("\$@"\)[^]*?set -- .*\n/.exec(readFileSync(file, 'utf8'))![0];
}
