import type { AgentId, FrameworkId } from '../../../base/primitives/index.js';
import type { Resources } from '../../../base/resources/index.js';
import { updateRecords } from '../../../consensus/replica/index.js';
import {
  HOSTED_CONNECTION,
  type AcceptTask,
  type FrameworkSubscribe,
} from '../../../consensus/state/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import type { mesos } from '../../../protocol/wire/index.js';
import { OwnerUnrecorded } from '../access/owner-records.js';
import { usableResources } from '../allocator/offerable.js';
import type { MasterContext } from '../context.js';
import { agentInfoOf } from '../mesos/index.js';
import type { OfferManager } from '../offers/offer-manager.js';
import type { HostedDemand } from '../offers/types.js';
import { ContentCheck } from '../scheduler/authorize-content.js';
import { authorizeLaunch } from '../scheduler/authorize.js';
import { withLaunchHook } from '../scheduler/launch-hook.js';
import { attributesOf } from '../scheduler/offer-events.js';
import { taskInOwnNetwork } from '../scheduler/own-network.js';
import { UidMissing, assignUid, hasAdminsUser, uidForLaunch } from '../scheduler/owner-uids.js';
import { factsOf } from '../scheduler/subscribe-command.js';
import { acceptTaskOf } from '../scheduler/task-specs.js';
import { HeldOffers } from './held-offers.js';

/** An active agent, with all the resources that one role of a framework could ever be offered there. */
export interface HostedAgent {
  readonly agentId: AgentId;
  readonly resources: Resources;
  describe(): Pick<mesos.Offer, 'agent_id' | 'hostname' | 'attributes' | 'domain'>;
}

/**
 * The leader's interface for the frameworks that it runs itself, one for each scheduler. They get offers in the fair
 * order like any other framework, but without a stream, and their launches pass the same checks.
 */
export class HostedFrameworks {
  private readonly context: MasterContext;
  private readonly offers: OfferManager;

  constructor(context: MasterContext, offers: OfferManager) {
    this.context = context;
    this.offers = offers;
  }

  /** Returns the command that creates or updates a hosted framework. Throws INVALID_ARGUMENT for invalid facts. */
  subscription(frameworkId: FrameworkId, info: mesos.FrameworkInfo, term: number): FrameworkSubscribe {
    const facts = factsOf(frameworkId, info, { framework_info: info }, false);
    const stream = { connection: HOSTED_CONNECTION, streamId: '', term };
    return { kind: 'framework-subscribe', commandVersion: 2, ...facts, ...stream };
  }

  /** Starts the framework's offers, or stops them with null. All demands end with the leader's term. */
  setDemand(frameworkId: FrameworkId, demand: HostedDemand | null): void {
    const { demands, inventory, allocator } = this.offers;
    if ((demands.get(frameworkId) ?? null) === demand) return;
    if (demand === null) demands.delete(frameworkId);
    else demands.set(frameworkId, demand);
    inventory.refreshFramework(frameworkId);
    if (demand === null) this.offers.release(this.offers.takeAll(frameworkId));
    else allocator.offerTo(frameworkId);
  }

  /** Offers the free resources to the framework again, including those that it has declined. */
  revive(frameworkId: FrameworkId): void {
    this.offers.filters.revived(frameworkId, null);
    this.offers.allocator.offerTo(frameworkId);
  }

  holdOffers(frameworkId: FrameworkId, term: number): HeldOffers {
    return new HeldOffers(this.offers, this.context.replica.stateMachine, frameworkId, term);
  }

  /** Yields each active agent once for each of the framework's roles, or only for `role` if that is not empty. */
  *agents(frameworkId: FrameworkId, role: string): Generator<HostedAgent> {
    const { agents, frameworks } = this.offers.inventory;
    for (const client of frameworks.get(frameworkId)?.clients ?? []) {
      if (role !== '' && client.role !== role) continue;
      for (const { agentId, view, state, needs } of agents.values()) {
        if (state !== 'active' || (needs & ~client.capabilities) !== 0) continue;
        const describe = (): ReturnType<HostedAgent['describe']> => {
          const domain = agentInfoOf(view)?.domain;
          const names = { agent_id: { value: agentId }, hostname: view.hostname };
          return { ...names, attributes: attributesOf(view), ...(domain && { domain }) };
        };
        yield {
          agentId,
          resources: usableResources(client, view.resources),
          describe,
        };
      }
    }
  }

  /** Throws a TepuiError unless the caller could launch the task in these roles. The result has a stand-in for the uid. */
  check(access: Access, frameworkId: string, roles: readonly string[], info: mesos.TaskInfo): AcceptTask {
    return this.authorize(access, frameworkId as FrameworkId, roles, info, () => 1);
  }

  /** Works like `check`, for a launch on the task's agent. It also throws UidMissing. */
  prepare(access: Access, id: string, roles: readonly string[], info: mesos.TaskInfo): AcceptTask {
    const { context } = this;
    const frameworkId = id as FrameworkId;
    const launch = { type: 'LAUNCH', launch: { task_infos: [info] } } as const;
    const hooked = context.launchHook && withLaunchHook(context, context.launchHook, frameworkId, [launch]);
    const uidOf = (owner: string): number => uidForLaunch(context, owner);
    try {
      return this.authorize(access, frameworkId, roles, hooked?.[0]!.launch!.task_infos![0] ?? info, uidOf);
    } catch (error) {
      if (!(error instanceof OwnerUnrecorded)) throw error;
      // As for a team's first uid, the launcher pauses and tries again, which also repeats a write that has failed.
      updateRecords(context.replica, error.writes).catch((err: unknown) =>
        context.logger.warn({ err }, error.message),
      );
      throw new UidMissing(access.uidOwnerIn(roles)!);
    }
  }

  assignUid(owner: string): Promise<void> {
    return assignUid(this.context, owner);
  }

  private authorize(
    access: Access,
    frameworkId: FrameworkId,
    roles: readonly string[],
    info: mesos.TaskInfo,
    uidOf: (owner: string) => number,
  ): AcceptTask {
    const { stateMachine } = this.context.replica;
    const content = new ContentCheck(stateMachine, access, frameworkId);
    return authorizeLaunch(
      {
        access,
        roles,
        user: '',
        uidOf,
        hasAdminsUser: (task) => hasAdminsUser(this.context, frameworkId, task),
        content,
      },
      info,
      acceptTaskOf(taskInOwnNetwork({ stateMachine, access, frameworkId, roles }, info), frameworkId),
      false,
    );
  }
}
