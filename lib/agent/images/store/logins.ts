import { ownCodec, type api } from '../../../protocol/wire/index.js';
import type { Questions } from '../../common/questions.js';

const LOGIN = ownCodec<api.RegistryLogin>('tepui.v1.RegistryLogin');
/**
 * How long a pull waits for the masters: enough for an election, but finite, since public registries must work without
 * them.
 */
const TIMEOUT_MS = 15_000;

/** Fetches the cluster's registry logins from the masters. Nothing is cached, so a change needs no restart. */
export class RegistryLogins {
  private readonly questions: Questions;
  /** Whether the agent has registered since its start. Until then, a pull does not wait for the masters. */
  private hasRegistered = false;

  constructor(questions: Questions) {
    this.questions = questions;
  }

  connected(): void {
    this.hasRegistered = true;
  }

  /** Returns the login of the cluster's own registry if `address` names that registry, and otherwise undefined. */
  async find(address: string, signal: AbortSignal): Promise<api.RegistryLogin | undefined> {
    const login = await this.ask(address, '', signal);
    return login?.cache_id === undefined ? login : undefined;
  }

  /** Returns the role's login from `tepui registries add`. Its user name is empty if only other roles have a login. */
  async findForRole(
    address: string,
    role: string,
    signal: AbortSignal,
  ): Promise<api.RegistryLogin | undefined> {
    const login = await this.ask(address, role, signal);
    return login?.cache_id === undefined ? undefined : login;
  }

  /** Asks the masters for a login. Returns undefined if the cluster has none, or no master answers in time. */
  private async ask(
    address: string,
    role: string,
    signal: AbortSignal,
  ): Promise<api.RegistryLogin | undefined> {
    if (!this.hasRegistered) return undefined;
    const deadline = AbortSignal.timeout(TIMEOUT_MS);
    try {
      const { secret } = await this.questions.ask(
        { kind: 'registry', address, role },
        AbortSignal.any([signal, deadline]),
      );
      return secret.length === 0 ? undefined : LOGIN.decode(secret);
    } catch {
      signal.throwIfAborted();
      return undefined;
    } finally {
      // Keep `deadline` referenced: Node 20 garbage-collects a timeout signal that only `AbortSignal.any` refers to.
      void deadline.aborted;
    }
  }
}
