import { posix } from 'node:path';
import type { ComposeFrame, ComposeWorkload } from '../frame.js';
import type { LocalFile } from './local-file.js';

const READABLE = 0o444;

export function configsOf(frame: ComposeFrame, { service, at: serviceAt }: ComposeWorkload): LocalFile[] {
  return (service.configs ?? []).flatMap(({ source: key, target = key, uid, gid, mode }, i): LocalFile[] => {
    const [at, definedAt] = [
      [...serviceAt, 'configs', i],
      ['configs', key],
    ];
    const {
      file,
      content,
      environment,
      external,
      template_driver: driver,
    } = frame.project.configs[key] ?? {};
    const refuse = (name: string, text: string): never[] => (frame.error([...definedAt, name], text), []);
    if (external === true)
      return refuse(
        'external',
        'is not supported, since the cluster stores no configs. Write `file` or `content`, or make it a secret',
      );
    if (driver !== undefined)
      return refuse('template_driver', 'is not supported. Write `content`, in which variables are replaced');
    if ((uid ?? gid) !== undefined)
      frame.warn(
        [...at, uid === undefined ? 'gid' : 'uid'],
        "is ignored: the file belongs to the container's user. Remove it",
      );
    const common = { at, target: posix.resolve('/', target), readOnly: true };
    // Drop the write bits of the mode, as Compose does.
    const given = mode === undefined ? undefined : mode & 0o555;
    if (file !== undefined) return [{ ...common, source: file, mode: given }];
    const text = environment === undefined ? content : frame.loaded.variableAt(definedAt, environment);
    if (text === undefined)
      return environment === undefined
        ? refuse('file', 'is missing: a config needs `file`, `content` or `environment`')
        : refuse('environment', `the variable ${environment} is not set. Set it, or add it to .env`);
    return [{ ...common, source: Buffer.from(text), mode: given ?? READABLE }];
  });
}
