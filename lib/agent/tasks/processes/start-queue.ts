/** Queues tasks for their start, in order, and limits how many start requests the supervisor has yet to answer. */
export class StartQueue<T> {
  /** The most starts that may be unanswered at once. */
  private readonly limit: number;
  private readonly waiting: Set<T> = new Set<T>();
  private readonly unanswered: Set<T> = new Set<T>();

  constructor(limit: number) {
    this.limit = limit;
  }

  add(task: T): void {
    this.waiting.add(task);
  }

  /** Takes the first waiting task. Returns undefined if there is none, or too many starts are unanswered. */
  next(): T | undefined {
    if (this.unanswered.size >= this.limit) return undefined;
    for (const task of this.waiting) {
      this.waiting.delete(task);
      return task;
    }
    return undefined;
  }

  *drain(): Generator<T> {
    for (const task of this.waiting) {
      this.waiting.delete(task);
      yield task;
    }
  }

  asked(task: T): void {
    this.waiting.delete(task);
    this.unanswered.add(task);
  }

  /** Removes a task whose start was answered, or is no longer wanted. */
  remove(task: T): void {
    this.waiting.delete(task);
    this.unanswered.delete(task);
  }

  clear(): void {
    this.waiting.clear();
    this.unanswered.clear();
  }
}
