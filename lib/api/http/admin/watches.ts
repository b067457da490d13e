import {
  ephemeralsByOwner,
  TOO_MANY,
  watchesAreTooMany,
  type WordSource,
} from '../../zookeeper/words/index.js';
import type { Answer } from './commands.js';
import { sessionNumber } from './connections.js';
import type { Json } from './jackson.js';

/** Deadlines of sessions are the leader's own matter: nobody lists them. */
export function dump(source: WordSource): Answer {
  const owned = ephemeralsByOwner(source);
  if (owned === null) return { error: TOO_MANY };
  const owners: Record<string, Json> = {};
  for (const [session, paths] of owned) owners[sessionNumber(session).toString()] = paths;
  return { expiry_time_to_session_ids: {}, session_id_to_ephemeral_paths: owners };
}

export function watchSummary({ hub: { watches } }: WordSource): Answer {
  return { num_connections: watches.watchers, num_paths: watches.paths, num_total_watches: watches.size };
}

export function watches(source: WordSource): Answer {
  if (watchesAreTooMany(source)) return { error: TOO_MANY };
  const { hub } = source;
  const bySession: Record<string, Json> = {};
  for (const { session, watcher } of hub.sessions()) {
    const paths = Array.from(hub.watches.pathsOf(watcher));
    if (paths.length > 0) bySession[sessionNumber(session).toString()] = paths;
  }
  return { session_id_to_watched_paths: bySession };
}

export function watchesByPath(source: WordSource): Answer {
  if (watchesAreTooMany(source)) return { error: TOO_MANY };
  const { hub } = source;
  const sessions = new Map(Array.from(hub.sessions(), ({ watcher, session }) => [watcher, session]));
  const byPath: Record<string, Json> = {};
  hub.watches.forEachPath((path, watchers) => {
    byPath[path] = Array.from(watchers, (watcher) => sessionNumber(sessions.get(watcher) ?? null));
  });
  return { path_to_session_ids: byPath };
}
