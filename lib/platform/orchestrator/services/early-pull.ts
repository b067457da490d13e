// Pulls the new images first in an update that stops an instance before its successor runs, so a failed pull stops nothing.
import { containersOf } from '../../../workloads/spec/index.js';
import { NO_REWRITE, type Delivery } from '../engine/core.js';
import { takesTasks } from '../engine/world.js';
import { withPinnedImage } from '../launch/container.js';
import type { ServiceMember, Pass } from './pass.js';
import type { DesiredService, ServiceStatusRecord } from './records.js';
import { suitabilityTest } from './standbys.js';

/** Ranks the states of pulls. If a step has several pulls, `EarlyPull.state` is the one with the highest rank. */
const RANK = { none: 0, pulled: 1, unanswered: 2, pulling: 3, failed: 4 } as const;

/** The image pulls that one step asks for before it stops old instances. They are not stored: a new leader simply asks again. */
export class EarlyPull {
  readonly deliveries: Delivery[] = [];
  /**
   * The state of the step's pulls, or the worst if there are several. `none`: no pull was asked for. `pulling`: the agent has not
   * answered yet. `unanswered`: the request ended in an error that is not the image's fault, and is repeated. `pulled`: the agent
   * has the images. `failed`: the agent could not pull an image.
   */
  state:
    | { readonly kind: 'none' | 'pulling' | 'unanswered' }
    | { readonly kind: 'pulled'; readonly agentId: string }
    | { readonly kind: 'failed'; readonly message: string } = { kind: 'none' };
  private readonly pass: Pass;
  private readonly desired: DesiredService;
  private readonly status: ServiceStatusRecord;

  constructor(pass: Pass, desired: DesiredService, status: ServiceStatusRecord) {
    this.pass = pass;
    this.desired = desired;
    this.status = status;
  }

  /**
   * Returns whether an old instance may stop now. If its agent should first pull the new version's images, this requests the pull
   * and returns false until it is done.
   */
  pullBeside({ instance, passing }: ServiceMember): boolean {
    const { pass, desired, status } = this;
    const { agentId, taskIds } = instance;
    const agent = pass.world.agent(agentId);
    if (!passing || instance.hash === desired.hash) return true;
    if (status.count === 0 || status.deployment.pulledOn === agentId) return true;
    if (!takesTasks(agent)) return true;
    const pulls = this.pullsAfter(instance.version);
    if (pulls.length === 0 || !suitabilityTest(pass.world, desired)(agent!)) return true;
    const [instanceId, id] = [`${instance.id} pull`, String(desired.version)];
    const outcome = pass.world.delivery(instanceId);
    const { fault, code } = outcome?.id === id ? outcome : { fault: undefined, code: undefined };
    if (fault === null) this.raise({ kind: 'pulled', agentId });
    else if (code === 'BAD_SPEC') this.raise({ kind: 'failed', message: fault });
    else {
      this.raise({ kind: fault === undefined ? 'pulling' : 'unanswered' });
      const rewrites: Delivery['rewrites'] = () =>
        pulls.map((pull) => ({ ...NO_REWRITE, task_id: taskIds[0]!, pull }));
      this.deliveries.push({ instanceId, id, agentId, rewrites });
      const why = fault === undefined ? '' : `: ${fault}`;
      pass.notes.push(`the old instance runs until ${instance.host} has pulled the new image${why}`);
    }
    return fault === null;
  }

  private raise(state: EarlyPull['state']): void {
    if (RANK[state.kind] >= RANK[this.state.kind]) this.state = state;
  }

  private pullsAfter(oldVersion: number): { image: string; role: string; force: boolean }[] {
    const { spec, hash } = this.desired;
    const old = this.pass.records.version(oldVersion)?.spec;
    const present = new Set(old && containersOf(old).map(({ image }) => image));
    return containersOf(spec).flatMap((one) => {
      const { image, pull } = withPinnedImage(one, this.status.pins?.[hash] ?? {});
      const force = pull === 'always';
      return image === undefined || (present.has(one.image) && !force)
        ? []
        : { image, role: spec.role, force };
    });
  }
}
