import { ownCodec, type api } from '../../../wire/index.js';
import type { Questions } from '../../questions.js';

const LOGIN = ownCodec<api.RegistryLogin>('tepui.v1.RegistryLogin');
/** Long enough for an election. Other registries must not depend on the masters. */
const PATIENCE_MS = 15_000;

/** The cluster's logins for registries. Each pull asks anew, so a change needs no restart and nothing is kept. */
export class RegistryLogins {
  private readonly questions: Questions;
  private isServed = false;

  constructor(questions: Questions) {
    this.questions = questions;
  }

  connected(servesRegistries: boolean): void {
    this.isServed = servesRegistries;
  }

  /** Undefined if the cluster has none, or no master says. */
  async find(address: string, signal: AbortSignal): Promise<api.RegistryLogin | undefined> {
    if (!this.isServed) return undefined;
    const deadline = AbortSignal.timeout(PATIENCE_MS);
    try {
      const { secret } = await this.questions.ask(
        { kind: 'registry', address },
        AbortSignal.any([signal, deadline]),
      );
      return secret.length === 0 ? undefined : LOGIN.decode(secret);
    } catch {
      signal.throwIfAborted();
      return undefined;
    } finally {
      // Node 20 collects a timeout's signal that only `any` refers to.
      void deadline.aborted;
    }
  }
}
