/** The image, and the process in it. */
import type { Frame, Workload } from './frame.js';

export function mapProcess(_frame: Frame, { service, at, draft }: Workload): void {
  draft.set('image', service.image, [...at, 'image']);
  const { entrypoint, command = [] } = service;
  if (entrypoint !== undefined) draft.set('command', [...entrypoint, ...command], [...at, 'entrypoint']);
  else if (command.length > 0) draft.set('args', [...command], [...at, 'command']);
  for (const [name, value] of Object.entries(service.environment ?? {}))
    draft.put('env', name, value ?? undefined, [...at, 'environment', name]);
  draft.set('limits', { cpus: 'unlimited', mem: 'unlimited' }, at);
  draft.set('network', 'cluster', at);
}
