import { useEffect, useState } from 'preact/hooks';
import { call, changes, check } from './connection.js';
import {
  asApiError,
  isPassing,
  type ApiError,
  type ApiMethodName,
  type ApiReply,
  type ApiRequest,
} from './http.js';
import { pause, visible } from './store.js';

const EVERY_MS = 5000;
/** The least time between two loads that events cause. */
const REST_MS = 700;
const RETRY_MS = 2000;

export interface QueryState<T> {
  /** The last answer. It stays while the next one loads, also if the request has changed. */
  readonly data: T | null;
  readonly error: ApiError | null;
}

interface Refresh {
  /** Load at least this often, for what no event announces. */
  readonly everyMs?: number;
  /** False: events do not cause a load. */
  readonly live?: boolean;
}

/** For an answer that changes only with its request. */
export const ONCE: Refresh = { live: false, everyMs: 3_600_000 };

/** Runs `load` now, after events and periodically, until the key changes or the caller is refused. A null key loads nothing. */
export function useLoad<T>(
  key: string | null,
  load: (signal: AbortSignal) => Promise<T>,
  { everyMs = EVERY_MS, live = true }: Refresh = {},
): QueryState<T> {
  const [query, setQuery] = useState<QueryState<T>>({ data: null, error: null });
  useEffect(() => {
    if (key === null) return setQuery({ data: null, error: null });
    const end = new AbortController();
    const { signal } = end;
    const loop = async (): Promise<void> => {
      while (!signal.aborted) {
        const seen = changes.value;
        const startedMs = performance.now();
        let waitMs = everyMs;
        try {
          const data = await load(signal);
          if (!signal.aborted) setQuery({ data, error: null });
        } catch (thrown) {
          if (signal.aborted) return;
          const error = asApiError(thrown);
          if (isPassing(error)) waitMs = Math.min(everyMs, RETRY_MS);
          if (error.code === 'NO_ANSWER' || error.code === 'UNAUTHENTICATED') void check();
          setQuery(({ data }) => ({ data: isPassing(error) ? data : null, error }));
          // Asking again would only repeat the refusal, and each one is an entry in the audit log.
          if (error.code === 'PERMISSION_DENIED') return;
        }
        const due = AbortSignal.any([signal, AbortSignal.timeout(waitMs)]);
        // A slow master is asked less often.
        await pause(Math.min(waitMs, Math.max(REST_MS, 2 * (performance.now() - startedMs))));
        await changes.until((now) => live && now !== seen, due);
        await visible.until((shown) => shown, signal);
      }
    };
    void loop();
    return () => end.abort();
  }, [key]);
  return query;
}

/** A method's answer, kept up to date. */
export function useQuery<M extends ApiMethodName>(
  method: M,
  request: ApiRequest<M> | null,
  refresh?: Refresh,
): QueryState<ApiReply<M>> {
  const key = request === null ? null : method + JSON.stringify(request);
  return useLoad(key, (signal) => call(method, request!, signal), refresh);
}
