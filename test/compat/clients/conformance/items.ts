import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, openSync, readFileSync, writeSync } from 'node:fs';
import path from 'node:path';
import { eventually } from '../../../support/eventually.js';
import { TIMEOUT_MS, type Program } from '../../../support/program.js';
import { sharedDirectory } from '../../../support/temp-directory.js';
import { startProgram, type ProgramCommand } from './rig.js';

const MAX_RESTARTS = 4;

/** The items of one scheduler. Each item notes its start, and then waits until the test lets an item finish. */
export class Items {
  readonly replicas: Map<string, Program> = new Map();
  readonly count: number;
  private readonly envOf: (replica: string) => NodeJS.ProcessEnv;
  private readonly name: string;
  private readonly directory = sharedDirectory();
  private readonly permits: number;
  private readonly programs: Program[] = [];
  private released = 0;
  private restarts = 0;
  private isStopped = false;

  /** `envOf` returns the variables with which a replica reaches the masters. */
  constructor(envOf: (replica: string) => NodeJS.ProcessEnv, name: string, count: number) {
    this.envOf = envOf;
    this.name = name;
    this.count = count;
    execFileSync('mkfifo', ['-m', '666', this.file('permits')]);
    this.permits = openSync(this.file('permits'), 'r+');
  }

  get ids(): string[] {
    return Array.from({ length: this.count }, (_, i) => `item-${i}`).sort();
  }

  /** The id of each start of an item, sorted. */
  get starts(): string[] {
    return existsSync(this.file('starts'))
      ? readFileSync(this.file('starts'), 'utf8').trim().split('\n').sort()
      : [];
  }

  /** The replica that knows the most results. */
  get active(): string {
    return [...this.replicas].sort(([, a], [, b]) => resultsOf(b).length - resultsOf(a).length)[0]![0];
  }

  start(replica: string, command: ProgramCommand): Program {
    const script = `umask 0; echo "$ITEM" >> '${this.file('starts')}'; read -r _ < '${this.file('permits')}'`;
    const program = startProgram(
      [...command, 'items', this.name, String(this.count), script],
      this.envOf(replica),
    );
    this.replicas.set(replica, program);
    this.programs.push(program);
    // A deposed replica exits, and a supervisor would start it again.
    void program.exited.then((code) => {
      if (code && !this.isStopped && ++this.restarts <= MAX_RESTARTS) this.start(replica, command);
    });
    return program;
  }

  /** Waits until a replica has printed every result and has finished, if need be after restarts. */
  async assertFinishes(replica: string): Promise<void> {
    const program = this.replicas.get(replica)!;
    const code = await program.exited;
    if (this.replicas.get(replica) !== program) return this.assertFinishes(replica);
    assert.equal(code, 0, program.tail);
    const results = this.ids.map((id) => `done ${id} TASK_FINISHED`).sort();
    assert.deepEqual([resultsOf(program), program.lines.at(-1)], [results, 'finished']);
  }

  /** Lets more items finish, by default all, and waits until some replica has printed their results. */
  async release(count: number = this.count - this.released): Promise<void> {
    writeSync(this.permits, '\n'.repeat(count));
    const wanted = (this.released += count);
    await eventually(
      () => this.programs.some((program) => resultsOf(program).length >= wanted),
      TIMEOUT_MS / 2,
    ).catch(() => {
      throw new Error(
        `no replica has ${wanted} results:\n${this.programs.map(({ tail }) => tail).join('\n---\n')}`,
      );
    });
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all(this.programs.map((program) => program.kill()));
    closeSync(this.permits);
    this.directory.remove();
  }

  private file(name: string): string {
    return path.join(this.directory.path, name);
  }
}

/** The `done` lines of a program in the mode `items`, sorted. */
function resultsOf({ lines }: Program): string[] {
  return lines.filter((line) => line.startsWith('done ')).sort();
}
