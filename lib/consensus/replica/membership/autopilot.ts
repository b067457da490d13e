import {
  memberOf,
  type ErrorCode,
  type Logger,
  type MemberId,
  type NodeId,
} from '../../../base/primitives/index.js';
import { membersOf, type Configuration, type ProposeResult, type RaftStatus } from '../../raft/index.js';
import type { StateMachine, MarkView, PlainCommand } from '../../state/index.js';
import type { CallReply, ProposalOutcome, PresentConfiguration } from '../types.js';
import { checkApplicant, admitNewMember, type AdmissionVerdict } from './admission.js';
import {
  encodeJson,
  checkChange,
  type MemberChangeCall,
  type ChangeVerdict,
  type ExistingMemberChange,
  type MemberChange,
  type MemberChangeAnswer,
} from './changes.js';
import { FormerDirectories } from './former.js';
import { MemberProbes, type HasResponded } from './member-probes.js';
import { encodeAddresses, type Applicant } from './methods.js';
import { PendingChange } from './pending-change.js';
import { planStep, type MembershipSituation, type AutopilotStep } from './plan.js';
import { HealthTracker } from './health-tracker.js';

/** How often the leader runs the autopilot. */
const LOOK_MS = 100;
/**
 * The least time between leadership transfers that the autopilot starts. Each attempt blocks proposals until a voter
 * takes over or the attempt times out.
 */
const HAND_OVER_AGAIN_MS = 5_000;
/** A member that lacks at most this many entries counts as up to date. */
const NEAR_ENTRIES = 1000;
/**
 * A command that changes nothing, for probing the members with a new entry. There is no no-op command, so this clears
 * the mark of an instance that does not exist.
 */
const NO_OP_COMMAND: PlainCommand = {
  kind: 'member-mark',
  node: 'nobody' as NodeId,
  held: false,
  replaces: '',
};

type Reply = (reply: CallReply) => void;

export interface AutopilotHost {
  readonly logger: Logger;
  readonly nowMs: () => number;
  /** Returns whether this member leads and has applied an entry of its term. */
  readonly leading: () => boolean;
  readonly status: () => RaftStatus;
  readonly present: () => PresentConfiguration;
  /** Returns the latest committed configuration. */
  readonly committed: () => Configuration;
  readonly propose: (next: Configuration) => ProposeResult;
  /** Returns the instance that a member's connected process runs, or null if the member is not connected. */
  readonly answering: (member: MemberId) => NodeId | null;
  readonly addresses: () => ReadonlyMap<MemberId, string>;
  readonly stateMachine: () => StateMachine;
  readonly command: (command: PlainCommand, done: (outcome: ProposalOutcome) => void) => void;
  /** Transfers leadership to another voter. */
  readonly handOver: () => void;
  /** Calls back with true once a quorum has confirmed, after the call, that this member leads. */
  readonly verify: (done: (confirmed: boolean) => void) => void;
  /** How long the members that seem to be up have to answer the probe before a membership change. */
  readonly timeoutMs: number;
}

/**
 * Manages the membership on the leader. It admits joining members, carries out operators' changes, and runs the
 * autopilot, which gives a member's new instance the vote once it has caught up, and cleans up after removed instances.
 * The next leader needs none of its memory, because the configuration and the state machine show how far each change
 * has come.
 */
export class Autopilot {
  private readonly change: PendingChange;
  private readonly host: AutopilotHost;
  private readonly watch = new HealthTracker();
  private readonly fresh: MemberProbes;
  private readonly former: FormerDirectories;
  private leads = false;
  private lookedMs = 0;
  private handedOverMs = -Infinity;
  /** Whether a probe of the autopilot, or a membership command, is in flight. */
  private busy = false;

  constructor(host: AutopilotHost) {
    this.host = host;
    this.change = new PendingChange(host);
    const { status, nowMs, timeoutMs } = host;
    this.fresh = new MemberProbes({
      status,
      nowMs,
      timeoutMs,
      beginRound: () => host.verify(() => {}),
      addEntry: (refused) => host.command(NO_OP_COMMAND, ({ kind }) => kind === 'refused' && refused()),
    });
    this.former = new FormerDirectories(host);
  }

  /**
   * Advances pending changes and runs the autopilot. Called on each tick of every member, but acts only on the leader.
   */
  tick(): void {
    if (!this.host.leading()) return this.abandonAll();
    const nowMs = this.host.nowMs();
    this.leads = true;
    this.observe();
    this.change.check();
    this.fresh.check();
    if (nowMs - this.lookedMs < LOOK_MS || this.busy || this.change.what !== null) return;
    this.lookedMs = nowMs;
    this.upkeep();
  }

  /**
   * Reports a pending change as done if it has committed. A leader that removed its own vote steps down at that commit,
   * so this must run before open calls are failed as unknown.
   */
  leadershipChanged(): void {
    this.change.conclude();
  }

  /** Abandons pending changes and probes, because this member no longer leads or is stopping. */
  abandonAll(): void {
    if (!this.leads) return;
    this.leads = false;
    this.watch.clear();
    this.change.abandon();
    this.fresh.abandon();
  }

  /**
   * Records a hello from an instance that says it belongs to this cluster. Called on every member, not only on the
   * leader.
   */
  heard(node: NodeId): void {
    this.former.heard(node);
  }

  /** Handles the request of an instance to join the cluster. */
  admit(applicant: Applicant, reply: Reply): void {
    const level = this.host.stateMachine().cluster.lowestCommandLevel;
    if (Number.isFinite(level) && applicant.commandLevel < level) {
      // Admitting an older release would stop every member from proposing the commands that it does not support.
      const { member, release, commandLevel } = applicant;
      const message = `${member} runs release ${release}, which supports command level ${commandLevel}, but the cluster is at level ${level}: upgrade it to the release of the other members`;
      return refuse(reply, 'UNSUPPORTED', message);
    }
    // Refresh the observations, which may date from before this member became the leader.
    this.observe();
    this.answer(checkApplicant(this.situation(), applicant), applicant, reply);
  }

  /** Handles a membership change that an operator requested. */
  request({ change, tokenHash, ttlMs }: MemberChangeCall, reply: Reply): void {
    this.observe();
    switch (change.kind) {
      case 'add':
        return this.issueToken(change, tokenHash, ttlMs, reply);
      case 'upkeep': {
        if (change.policy === null) return this.done(reply);
        return this.record({ kind: 'upkeep-set', ...change.policy }, reply, () => this.done(reply));
      }
      default:
        return this.consider(change, reply);
    }
  }

  // Observing the members.

  private observe(): void {
    this.watch.observe(this.host.status(), this.host.nowMs(), NEAR_ENTRIES);
  }

  /**
   * Probes the members that are up or may be up, and calls `then` once all have responded or the probe has timed out.
   */
  private probeMembers(then: (answered: HasResponded | null) => void): void {
    const { isUp, self, configuration } = this.situation();
    // Also wait for connected voters that have not acknowledged anything yet. A new leader serves as soon as the
    // fastest quorum has its first entry, and may at once be asked to remove the old leader.
    const mayBeUp = (node: NodeId): boolean =>
      configuration.voters.includes(node) && this.watch.isUntried(node) && this.isReached(node);
    const nodes = membersOf(configuration).filter((node) => node !== self && (isUp(node) || mayBeUp(node)));
    this.fresh.ask(nodes, (answered) => {
      if (answered !== null) this.observe();
      then(answered);
    });
  }

  /** Returns the leader's current view of the members. Only the nodes for which `answered` returns true count as up. */
  private situation(answered: HasResponded = () => true): MembershipSituation {
    const { watch, host } = this;
    const { membership, cluster } = host.stateMachine();
    return {
      self: host.status().id,
      configuration: host.present().configuration,
      isActive: (node) => watch.isActive(node),
      isUp: (node) => watch.isUp(node) && this.isReached(node) && answered(node),
      silentMs: (node) => watch.silentMs(node),
      behind: (node) => watch.behind(node),
      keptUpMs: (node) => watch.keptUpMs(node),
      lossesWithin: (node, ms) => watch.lossesWithin(node, ms),
      answering: host.answering,
      replaces: (node) => emptyAsNull(membership.mark(node)?.replaces ?? ''),
      isHeld: (node) => membership.mark(node)?.held ?? false,
      isOnRecord: (node) => cluster.member(node) !== null,
      policy: membership.autopilot,
    };
  }

  // Admitting members.

  private answer(verdict: AdmissionVerdict, applicant: Applicant, reply: Reply): void {
    switch (verdict.kind) {
      case 'refused':
        return refuse(reply, verdict.code, verdict.message);
      case 'present':
        if (this.change.what === null) return this.welcome(reply);
        return this.whenSettled(`the admission of ${applicant.node}`, reply, () =>
          this.admit(applicant, reply),
        );
      case 'redeem': {
        const { clusterId: _, tokenHash: hash, ...facts } = applicant;
        return this.record({ kind: 'join-token-redeem', hash, ...facts }, reply, () =>
          this.answer(admitNewMember(this.situation(), applicant), applicant, reply),
        );
      }
      case 'let-in':
        // Record the applicant's command level first, so that the cluster proposes nothing that it does not know.
        if (this.host.stateMachine().cluster.member(applicant.node) === null) {
          const { clusterId: _, tokenHash: __, ...facts } = applicant;
          return this.record({ kind: 'member-info', ...facts }, reply, () =>
            this.answer(checkApplicant(this.situation(), applicant), applicant, reply),
          );
        }
        if (verdict.mark !== null && !this.isNoted(verdict.mark)) {
          return this.record({ kind: 'member-mark', ...verdict.mark }, reply, () =>
            this.answer(checkApplicant(this.situation(), applicant), applicant, reply),
          );
        }
        return this.configure(verdict.next, verdict.why, reply, () => this.welcome(reply));
    }
  }

  private isNoted({ node, held, replaces }: MarkView): boolean {
    const mark = this.host.stateMachine().membership.mark(node);
    return mark !== null && mark.held === held && mark.replaces === replaces;
  }

  /**
   * Returns whether the node's process is connected. A broken stream reveals a dead process an election timeout earlier
   * than Raft does.
   */
  private isReached(node: NodeId): boolean {
    return node === this.host.status().id || this.host.answering(memberOf(node)) === node;
  }

  private welcome(reply: Reply): void {
    accept(reply, encodeAddresses(this.host.addresses()));
  }

  // Changes that operators request.

  private issueToken(
    { member, replaces }: Extract<MemberChange, { readonly kind: 'add' }>,
    hash: string,
    ttlMs: number,
    reply: Reply,
  ): void {
    const { configuration } = this.host.present();
    const has = (id: MemberId | null): boolean =>
      membersOf(configuration).some((node) => memberOf(node) === id);
    if (has(member)) return refuse(reply, 'INVALID_ARGUMENT', `${member} is already a member`);
    if (replaces !== null && !configuration.voters.some((node) => memberOf(node) === replaces)) {
      return refuse(reply, 'UNKNOWN_MEMBER', `no voter is called ${replaces}`);
    }
    const command = { kind: 'join-token-issue', hash, ttlMs, member: member ?? '', replaces: replaces ?? '' };
    this.record(command as PlainCommand, reply, () => {
      this.done(reply, this.host.stateMachine().membership.token(hash)?.expiresMs ?? 0);
    });
  }

  private consider(change: ExistingMemberChange, reply: Reply): void {
    this.probeMembers((answered) => {
      if (answered !== null) return this.carryOut(change, reply, answered);
      refuse(reply, 'TRANSFERRING', 'leadership was lost before the voters had answered');
    });
  }

  /**
   * Checks a change and carries it out. `held` lists the nodes whose hold marks this request has committed itself. A
   * mark that was already in the state is not enough, because a command that clears it may be in flight.
   */
  private carryOut(
    change: ExistingMemberChange,
    reply: Reply,
    answered: HasResponded,
    held: readonly NodeId[] = [],
  ): void {
    const noteFirst = (mark: MarkView): void =>
      this.record({ kind: 'member-mark', ...mark }, reply, () => {
        // The members may have changed while the mark was committed, so check the change again.
        this.observe();
        this.carryOut(change, reply, answered, [...held, mark.node]);
      });
    const verdict = checkChange(this.situation(answered), change);
    if (this.change.what !== null && dependsOnMembership(verdict)) {
      return this.whenSettled(`the ${change.kind}`, reply, () => this.consider(change, reply));
    }
    switch (verdict.kind) {
      case 'refused': {
        const early = verdict.code === 'BAD_VERSION' && this.change.what !== null;
        return refuse(reply, early ? 'CHANGE_PENDING' : verdict.code, verdict.message);
      }
      case 'nothing': {
        // A leader that was frozen may have been deposed, and then knows only an old configuration.
        const configuration = this.host.committed();
        return this.host.verify((confirmed) =>
          confirmed
            ? this.done(reply, 0, configuration)
            : refuse(reply, 'TRANSFERRING', 'leadership was lost before the voters had answered'),
        );
      }
      case 'mark':
        return noteFirst(verdict.mark);
      case 'hand-over':
        this.host.logger.info({}, `membership: transferring leadership before the ${verdict.why}`);
        this.host.handOver();
        return refuse(
          reply,
          'TRANSFERRING',
          `leadership must move to another voter before the ${verdict.why}`,
        );
      case 'configure': {
        const { next, what, marks } = verdict;
        const hold = marks.find((mark) => mark.held && !held.includes(mark.node));
        if (hold !== undefined) return noteFirst(hold);
        return this.configure(next, what, reply, () => {
          // Losing this command is harmless, because a hold mark has no effect on a voter.
          for (const mark of marks.filter((one) => !one.held))
            this.host.command({ kind: 'member-mark', ...mark }, () => {});
          this.done(reply, 0, next);
        });
      }
    }
  }

  /**
   * Replies with the membership. After a change, the caller passes the configuration that the change produced, because
   * a later change may already be in progress and may yet fail.
   */
  private done(
    reply: Reply,
    tokenExpiresMs: number = 0,
    { voters, learners }: Configuration = this.host.committed(),
  ): void {
    const { revision, membership } = this.host.stateMachine();
    const answer: MemberChangeAnswer = {
      voters: voters.map(memberOf),
      learners: learners.map(memberOf),
      upkeep: membership.autopilot,
      revision,
      token: null,
      tokenExpiresMs,
    };
    accept(reply, encodeJson(answer));
  }

  // The autopilot.

  private upkeep(): void {
    const step = planStep(this.situation());
    if (step === null) return this.former.tick();
    if (step.kind === 'hand-over') return this.handOver();
    this.busy = true;
    this.probeMembers((answered) => {
      this.busy = false;
      const sure = answered === null ? null : planStep(this.situation(answered));
      if (sure?.kind === 'configure') this.take(sure);
    });
  }

  private handOver(): void {
    const nowMs = this.host.nowMs();
    if (nowMs - this.handedOverMs < HAND_OVER_AGAIN_MS) return;
    this.handedOverMs = nowMs;
    this.host.handOver();
  }

  private take({ next, why, hold }: Extract<AutopilotStep, { readonly kind: 'configure' }>): void {
    const ended: Reply = (reply) => {
      if (!reply.ok) this.host.logger.warn({ reply }, `membership: ${why}: not done`);
    };
    // Commit the hold mark first. The autopilot's next run then decides again.
    if (hold !== null && !this.situation().isHeld(hold)) {
      return this.record({ kind: 'member-mark', node: hold, held: true, replaces: '' }, ended, () => {});
    }
    this.configure(next, why, ended, () => {});
  }

  // Proposing configurations and commands.

  private configure(next: Configuration, what: string, reply: Reply, then: () => void): void {
    this.host.logger.info({ next }, `membership: ${what}`);
    const self = this.host.status().id;
    const remain = membersOf(next);
    const leaving = membersOf(this.host.present().configuration).filter((node) => !remain.includes(node));
    this.change.begin(next, what, (refusal) => {
      if (refusal !== null) reply({ ok: false, ...refusal });
      else if (next.voters.includes(self)) this.former.left(leaving, then);
      // This leader has given up its vote, so the next leader records which instances left.
      else then();
    });
  }

  /** Calls `then` once no configuration change is in progress, or replies with a refusal if it cannot wait. */
  private whenSettled(what: string, reply: Reply, then: () => void): void {
    this.change.settled(what, (refusal) => {
      if (refusal === null) then();
      else reply({ ok: false, ...refusal });
    });
  }

  /** Commits `command` and then calls `then`. If the command fails, replies with the error instead. */
  private record(command: PlainCommand, reply: Reply, then: () => void): void {
    this.busy = true;
    this.host.command(command, (outcome) => {
      this.busy = false;
      if (outcome.kind === 'unknown') {
        reply({ ok: false, code: 'OUTCOME_UNKNOWN', message: outcome.message, unknown: true });
      } else if (outcome.kind === 'refused') refuse(reply, outcome.code, outcome.message);
      else if (!outcome.result.ok) refuse(reply, outcome.result.code, outcome.result.message);
      else then();
    });
  }
}

/**
 * Returns whether a verdict depends on who the members are, and not on their health. Such a verdict is final only while
 * no change is in progress.
 */
function dependsOnMembership(verdict: ChangeVerdict): boolean {
  if (verdict.kind !== 'refused') return verdict.kind === 'nothing' || verdict.kind === 'mark';
  return verdict.code === 'UNKNOWN_MEMBER' || verdict.code === 'INVALID_ARGUMENT';
}

/**
 * Sends a successful reply with revision 0, so that the calling member need not wait for any apply. The change may have
 * removed that member.
 */
function accept(reply: Reply, body: Uint8Array): void {
  reply({ ok: true, revision: 0, body });
}

function refuse(reply: Reply, code: ErrorCode, message: string): void {
  reply({ ok: false, code, message, unknown: false });
}

function emptyAsNull(text: MemberId | ''): MemberId | null {
  return text === '' ? null : text;
}
