// Talks to the ACME CA. Each registration or order gets its own thread, so the ACME library never loads on Raft's thread.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { AcmeSettings } from '../orchestrator/acme/index.js';
import type { AcmeProblem } from './problems.js';

const DEADLINE_MS = { register: 30_000, order: 180_000 } as const;
const HEAP_MB = 128;

export interface AcmeRegistration {
  readonly kind: 'register';
  readonly settings: AcmeSettings;
  /** The account's key, as PEM. Without it, a new key is generated. */
  readonly key: string | undefined;
}

export interface AcmeOrder {
  readonly kind: 'order';
  readonly settings: AcmeSettings;
  readonly key: string;
  readonly accountUrl: string;
  readonly host: string;
  readonly challengeType: 'http-01' | 'dns-01';
}

export interface AcmeResults {
  readonly register: { readonly key: string; readonly url: string; readonly thumbprint: string };
  readonly order: { readonly pem: string; readonly expiresMs: number };
}

export type AcmeReply<Result> = Result | { readonly problem: AcmeProblem };

/**
 * Registers an account or orders a certificate in a worker thread. For DNS-01, the thread sends the TXT record's value
 * and waits until `publish` has resolved. The deadline then starts again.
 */
export async function askCa<Request extends AcmeRegistration | AcmeOrder>(
  request: Request,
  publish?: (value: string) => Promise<void>,
): Promise<AcmeReply<AcmeResults[Request['kind']]>> {
  const deadlineMs = DEADLINE_MS[request.kind];
  let signal = AbortSignal.timeout(deadlineMs);
  const worker = new Worker(new URL('./client-main.js', import.meta.url), {
    workerData: request,
    resourceLimits: { maxOldGenerationSizeMb: HEAP_MB },
  }).on('error', () => {});
  try {
    for (;;) {
      const [reply] = (await once(worker, 'message', { signal })) as [
        AcmeReply<AcmeResults[Request['kind']]> | string,
      ];
      if (typeof reply !== 'string') return reply;
      const detail = await publish!(reply).then(
        () => null,
        (error: Error) => error.message,
      );
      if (detail !== null) return { problem: { stage: 'record', type: '', detail, retryAfterMs: 0 } };
      signal = AbortSignal.timeout(deadlineMs);
      worker.postMessage('published');
    }
  } catch (error) {
    const detail = signal.aborted ? `it did not finish in ${deadlineMs / 1000} s` : (error as Error).message;
    return { problem: { stage: 'exchange', type: '', detail, retryAfterMs: 0 } };
  } finally {
    await worker.terminate();
  }
}
