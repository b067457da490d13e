import type { SecretUse, mesos } from '../../../protocol/wire/index.js';
import type { Container } from '../isolation/types.js';
import type { Questions } from '../../common/questions.js';

/** The longest `NAME=value`. Linux allows 128 KiB, including the final NUL. */
const LONGEST_VARIABLE_BYTES = 128 * 1024 - 1;

/** Returns a function that reads one container's secrets. It asks the masters once per secret, so its keys are of one version. */
export function secretReader(
  questions: Questions,
  { frameworkId, executorId, task }: Container,
  signal: AbortSignal,
  latest = false,
): (source: SecretUse['source']) => Promise<Buffer> {
  const owner =
    task === undefined ? { taskId: '', executorId } : { taskId: task.task_id.value, executorId: '' };
  const known = new Map<string, Buffer>();
  return async (source) => {
    if ('data' in source) return Buffer.from(source.data);
    const { name } = source;
    const value =
      known.get(name) ??
      Buffer.from(
        (
          await questions.ask(
            { kind: 'secret', frameworkId, ...owner, name, ...(latest && { latest }) },
            signal,
          )
        ).secret,
      );
    known.set(name, value);
    return partOf(value, source);
  };
}

/** Returns the value, or the JSON field that `key` names. Errors must not quote the value, since they become status updates. */
function partOf(value: Buffer, { name, key = '' }: mesos.SecretReference): Buffer {
  if (key === '') return value;
  const fields = fieldsOf(value);
  if (fields === undefined) throw new Error(`secret ${name} is not a JSON object, so it has no key ${key}`);
  if (!Object.hasOwn(fields, key)) throw new Error(`secret ${name} has no key ${key}`);
  const field = fields[key];
  return Buffer.from(typeof field === 'string' ? field : JSON.stringify(field));
}

function fieldsOf(value: Buffer): Record<string, unknown> | undefined {
  try {
    // The decoder drops a byte order mark.
    const parsed: unknown = JSON.parse(new TextDecoder().decode(value));
    const isObject = typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed);
    return isObject ? (parsed as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

export function variableText(variable: string, value: Buffer): string {
  const text = value.toString();
  const fault =
    value.includes(0) || !Buffer.from(text).equals(value)
      ? 'is not text'
      : Buffer.byteLength(variable) + 1 + value.length > LONGEST_VARIABLE_BYTES
        ? 'is longer than 128 KiB'
        : null;
  if (fault === null) return text;
  throw new Error(`the secret of the variable ${variable} ${fault}; use a volume of type SECRET`);
}
