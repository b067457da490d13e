import { isHostFileUri } from '../../../protocol/wire/index.js';
import { giveFiles } from '../../common/confined/index.js';
import type { FetchRequest, Fetcher } from '../fetcher/index.js';

/** The user that `fetchUnprivileged` fetches as. Debian and systemd give this id to no account, unlike that of `nobody`. */
const FETCH_USER = { uid: 65_533, gid: 65_533 } as const;

/** Fetches as a neutral user, for a task that may use its own user only inside its image. Then gives that user the files. */
export async function fetchUnprivileged(fetcher: Fetcher, request: FetchRequest): Promise<void> {
  const { uris = [], inputs, sandbox, user, signal } = request;
  // An agent without root runs no images, and says so at the next step.
  if ((uris.length === 0 && inputs === undefined) || process.getuid?.() !== 0) return;
  // Refuse local files: all these fetches share one user, so a task could read what another team is fetching.
  if (uris.some(({ value }) => isHostFileUri(value)))
    throw new Error('rootInImages allows no URI of a local file; serve the file over HTTP');
  await fetcher.fetch({ ...request, user: FETCH_USER });
  await giveFiles(sandbox, 'anyone', user ?? { uid: 0, gid: 0 }, signal);
}
