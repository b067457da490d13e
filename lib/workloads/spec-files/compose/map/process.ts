/** Maps the image and the process in it: its command, variables, user, working directory and stop signal. */
import { ENTRYPOINT_WORDS } from '../../../spec/index.js';
import type { ComposeFrame, ComposeWorkload } from './frame.js';

export function mapProcess(frame: ComposeFrame, workload: ComposeWorkload): void {
  const { service, at, draft } = workload;
  draft.set('image', service.image, [...at, 'image']);
  mapPull(workload);
  mapCommand(frame, workload);
  for (const [name, value] of Object.entries(service.environment ?? {}))
    draft.put('env', name, value ?? undefined, [...at, 'environment', name]);
  // Do not set $HOST and $PORT, because many programs take them for the address to listen on.
  draft.set('portVariables', false, at);
  draft.set('imageUser', service.user || undefined, [...at, 'user']);
  draft.set('extraGroups', service.group_add?.toSorted(), [...at, 'group_add']);
  draft.set('workingDir', service.working_dir || undefined, [...at, 'working_dir']);
  draft.set('stopSignal', service.stop_signal || undefined, [...at, 'stop_signal']);
  draft.set('stopGrace', service.stop_grace_period, [...at, 'stop_grace_period']);
}

function mapPull({ service, at, draft }: ComposeWorkload): void {
  const { pull_policy: policy = '' } = service;
  const key = [...at, 'pull_policy'];
  if (/^(?:always|refresh|daily|weekly|every_.*)$/.test(policy)) draft.set('pull', 'always', key);
}

/** Maps `entrypoint` and `command`. As with Docker, setting an entrypoint also discards the image's command. */
function mapCommand(frame: ComposeFrame, { service, at, kind, name, draft }: ComposeWorkload): void {
  const { entrypoint, command } = service;
  if (entrypoint === undefined) {
    if (command?.length === 0)
      frame.warn(
        [...at, 'command'],
        "is empty, so the image's own command runs. To run its entrypoint alone, write that as `entrypoint`",
      );
    else draft.set('args', command?.slice(), [...at, 'command']);
    return;
  }
  const own = entrypoint.join('') === '' ? [] : entrypoint;
  const words = [...own, ...(command ?? [])];
  const stored = frame.answers.deployed?.get(name);
  // A job runs again when its spec changes, so do not add the annotation to a job that is deployed without it.
  const wouldRunAgain = kind === 'job' && stored !== undefined && !(ENTRYPOINT_WORDS in stored.annotations);
  if (!wouldRunAgain && own.length > 0)
    draft.put('annotations', ENTRYPOINT_WORDS, String(own.length), [...at, 'entrypoint']);
  if (words.length > 0) draft.set('command', words, [...at, 'entrypoint']);
  else frame.error([...at, 'entrypoint'], 'is empty, and there is no `command`: write what to run');
}
