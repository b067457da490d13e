import { TepuiError } from '../../base/primitives/index.js';
import { parseContainerSpec, type api } from '../../protocol/wire/index.js';
import type { ContainerSettings } from '../common/container-settings.js';
import { PolledLookups } from './polled-lookups.js';
import { imageSourceOf } from './store/source.js';
import type { ImageStore } from './store/store.js';
import { imageObstacle } from './tools.js';

/** skopeo exits with 1 for every failure, so only its message shows that a registry is down or overloaded. */
const NO_ANSWER =
  /(dial|read|write) (tcp|udp)|timeout|no progress|\bEOF\b|(status|status code from registry):? (429|5\d\d)|too ?many ?requests/i;

/** Asks registries which build a tag names. It never answers from the agent's cache. */
export class TagResolver {
  private readonly store: Pick<ImageStore, 'resolve'>;
  private readonly settings: ContainerSettings;
  private readonly lookups = new PolledLookups<api.AgentReplyResolvedTag>((trouble) => ({ trouble }));

  constructor(store: Pick<ImageStore, 'resolve'>, settings: ContainerSettings) {
    this.store = store;
    this.settings = settings;
  }

  /** Resolves with undefined if the signal aborts first. The lookup then goes on. */
  async resolve(
    { image, role }: api.AgentRequestResolveTag,
    signal: AbortSignal,
  ): Promise<api.AgentReplyResolvedTag | undefined> {
    const obstacle = imageObstacle(this.settings);
    if (obstacle !== undefined) return { obstacle };
    const container = parseContainerSpec({ type: 'DOCKER', docker: { image } });
    const source = imageSourceOf(container, this.settings, role);
    return this.lookups.poll(`${image} ${role}`, signal, (late) =>
      this.store.resolve(source, late).then(
        (digest) => ({ digest }),
        // A TepuiError comes from the masters, whom the agent asks for the registry's login.
        (error: Error) =>
          error instanceof TepuiError || NO_ANSWER.test(error.message)
            ? { trouble: error.message }
            : { refusal: error.message },
      ),
    );
  }
}
