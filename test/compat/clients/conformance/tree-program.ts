import assert from 'node:assert/strict';
import type { Program } from '../../../support/program.js';

export interface TreeReply {
  readonly id: number;
  readonly [field: string]: unknown;
}

/** A conformance program in the mode `tree`, or in another one with the same requests and replies. */
export class TreeProgram {
  readonly program: Program;
  private readonly repliesById = new Map<number, TreeReply[]>();
  private parsedLines = 0;
  private ids = 0;

  constructor(program: Program) {
    this.program = program;
  }

  /** Sends a request, and returns its id. */
  send(op: string, fields: object): number {
    this.program.write(JSON.stringify({ id: ++this.ids, op, ...fields }));
    return this.ids;
  }

  replies(id: number): readonly TreeReply[] {
    for (const { lines } = this.program; this.parsedLines < lines.length; this.parsedLines++) {
      const reply = JSON.parse(lines[this.parsedLines]!) as TreeReply;
      this.repliesById.set(reply.id, [...(this.repliesById.get(reply.id) ?? []), reply]);
    }
    return this.repliesById.get(id) ?? [];
  }

  /** Waits for a reply to a request, by default for the first. */
  reply(id: number, position = 0): Promise<TreeReply> {
    return this.program.until(() => this.replies(id)[position], `reply ${position} to request ${id}`);
  }

  /** Resolves with the reply, without its id. */
  async ask(op: string, fields: object): Promise<Record<string, unknown>> {
    const { id: _, ...reply } = await this.reply(this.send(op, fields));
    return reply;
  }

  /** Waits for the first reply to a `lock`, `semaphore` or `campaign`, which must be a grant. Returns the request's id. */
  async granted(id: number): Promise<number> {
    const reply = await this.reply(id);
    assert.ok('token' in reply, JSON.stringify(reply));
    return id;
  }

  async watchReaches(id: number, index: number): Promise<void> {
    const last = await this.program.until(
      () => this.replies(id).find((reply) => 'error' in reply || Number(reply['index']) >= index),
      `the watch to reach ${index}`,
    );
    assert.equal(last['error'], undefined);
  }

  /** Applies the updates of a watch, whose indexes must rise. */
  copyOf(id: number): Record<string, string> {
    let copy: Record<string, string> = {};
    let last = 0;
    for (const { index, state, changes = [] } of this.replies(id).filter((reply) => !('stale' in reply))) {
      assert.ok(
        Number(index) > last || (state !== undefined && index === last),
        `the index ${Number(index)} follows ${last}`,
      );
      last = Number(index);
      if (state !== undefined) copy = { ...(state as Record<string, string>) };
      for (const [path, data] of changes as [string, string | null][]) {
        if (data === null) delete copy[path];
        else copy[path] = data;
      }
    }
    return copy;
  }
}
