/** How a process behaves. A spec's `command` says it, such as `serve start=2 stop=5` or `work for=3 exit=1`. */
export interface Program {
  /** The longest that an agent takes to prepare a rank of a gang. */
  readonly fetchMs: number;
  /** It answers requests and checks from then on. */
  readonly startMs: number;
  /** From SIGTERM to its exit. */
  readonly stopMs: number;
  /** It exits by itself after this long. */
  readonly lifeMs: number;
  readonly exitCode: number;
  /** It answers for this long, then not for this long, and so on. */
  readonly flapMs: number;
  /** It works: it serves for as long as it is let, or ends with status 0. */
  readonly isGood: boolean;
}

/** Values are seconds, or `never`. Other words only tell versions apart. */
export function parseProgram(command: unknown): Program {
  const [verb, ...words] = String(command).split(' ');
  const values = new Map(words.map((word) => word.split('=') as [string, string]));
  const ms = (key: string, otherwise: number): number =>
    values.get(key) === 'never' ? Infinity : Number(values.get(key) ?? otherwise) * 1000;
  const [startMs, lifeMs, flapMs] = [ms('start', 0), ms('for', Infinity), ms('flap', Infinity)];
  const exitCode = Number(values.get('exit') ?? 0);
  const isGood =
    verb === 'work'
      ? lifeMs < Infinity && exitCode === 0
      : startMs < Infinity && lifeMs === Infinity && flapMs === Infinity;
  return { fetchMs: ms('fetch', 0), startMs, stopMs: ms('stop', 0), lifeMs, exitCode, flapMs, isGood };
}
