import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { sharedDirectory } from '../../../support/temp-directory.js';
import { TreeProgram } from './tree-program.js';

/** A conformance program in the mode `scheduler`. */
export class SchedulerProgram extends TreeProgram {
  dataPath = '';
  finished = false;

  /** Waits for the reply to a `start` or a `connect`. */
  async opened(id: number): Promise<this> {
    const reply = await this.reply(id);
    assert.equal(reply['error'], undefined, this.program.tail);
    [this.dataPath, this.finished] = [String(reply['dataPath']), reply['finished'] === true];
    return this;
  }

  /** Waits until the scheduler lists exactly these tasks in a state. */
  async lists(state: string, ids: readonly string[]): Promise<void> {
    const isListed = async (): Promise<boolean> =>
      String((await this.ask('tasks', { state }))['tasks']) === String(ids);
    await this.program.until(isListed, `the ${state} tasks ${String(ids)}`);
  }
}

/** A directory that a case shares with its tasks, which note their starts there and wait at gates. */
export class TaskGates {
  private readonly directory = sharedDirectory();

  /** The names of the commands that have started, sorted. */
  get starts(): string[] {
    const file = this.file('starts');
    return existsSync(file) ? readFileSync(file, 'utf8').trim().split('\n').sort() : [];
  }

  /** Returns a command that notes its start, and ends once its gate is open or the case is over. */
  command(name: string): string {
    const isOver = `[ -e '${this.file(name)}' ] || [ ! -d '${this.directory.path}' ]`;
    return `umask 0; echo ${name} >> '${this.file('starts')}'; until ${isOver}; do sleep 0.05; done`;
  }

  spec(id: string): { id: string; command: string } {
    return { id, command: this.command(id) };
  }

  open(name: string): void {
    writeFileSync(this.file(name), '');
  }

  file(name: string): string {
    return path.join(this.directory.path, name);
  }

  remove(): void {
    this.directory.remove();
  }
}
