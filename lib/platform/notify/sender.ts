import type { MasterContext } from '../../cluster/master/index.js';
import type { SecretStore } from '../../cluster/master/secrets/index.js';
import { isRehearsal } from '../orchestrator/index.js';
import { commit } from '../../consensus/replica/index.js';
import { readAddress } from './addresses.js';
import { deliver } from './deliver.js';
import { changesMessage, type NotificationMessage } from './message.js';
import { afterDelivery, afterFailure, nextStep } from './changes.js';
import type { Observation } from './problems.js';
import {
  NO_PROGRESS,
  PROGRESS,
  SETTINGS,
  readProgress,
  recordVersion,
  recordWrite,
  type ReceiverProgress,
  type NotificationReceiver,
} from './records.js';

export interface SenderParts extends MasterContext {
  readonly secrets: SecretStore;
  readonly agentTimeoutMs: number;
  readonly observe: () => Promise<Observation>;
}

const ROUNDS_PER_PERIOD = 4;
const ROUND_MS = { least: 1000, most: 60_000 } as const;

/** Sends one receiver's notifications during one leader's term, independently of the other receivers. */
export class NotificationSender {
  private readonly parts: SenderParts;
  private readonly receiver: NotificationReceiver;
  private readonly term: number;
  private readonly version: number;
  /** The tracked problems and what has been sent. It is ahead of the stored record while the cluster refuses writes. */
  private progress: ReceiverProgress;
  private lastRound: number | null = null;
  private isBusy = false;

  constructor(parts: SenderParts, receiver: NotificationReceiver, term: number) {
    this.parts = parts;
    this.receiver = receiver;
    this.term = term;
    this.version = recordVersion(parts.replica.stateMachine, SETTINGS + receiver.name);
    this.progress = readProgress(parts.replica.stateMachine, receiver.name);
  }

  /** Whether this sender may still send. False once the term is over, or the receiver is replaced or removed. */
  get isCurrent(): boolean {
    const { replica } = this.parts;
    const view = replica.leadership();
    return (
      view.kind === 'leading' &&
      view.term === this.term &&
      !isRehearsal(replica.stateMachine) &&
      recordVersion(replica.stateMachine, SETTINGS + this.receiver.name) === this.version
    );
  }

  /**
   * Starts a round, which sends a heartbeat or checks for problems, if one is due. Rounds begin at multiples of their
   * interval, so that receivers share a run of the doctor.
   */
  tick(monotonicMs: number): void {
    const { name, kind, periodMs } = this.receiver;
    const intervalMs =
      kind === 'heartbeat'
        ? periodMs
        : Math.min(Math.max(periodMs / ROUNDS_PER_PERIOD, ROUND_MS.least), ROUND_MS.most);
    const round = Math.floor(monotonicMs / intervalMs);
    if (this.isBusy || round === this.lastRound) return;
    this.lastRound = round;
    this.isBusy = true;
    void (kind === 'heartbeat' ? this.send(null, NO_PROGRESS) : this.report())
      .then(() => this.save())
      .catch((err: unknown) =>
        this.parts.logger.warn(
          { receiver: name, err },
          'a round of notifications failed, and will be repeated',
        ),
      )
      .finally(() => (this.isBusy = false));
  }

  private async report(): Promise<void> {
    const { observe, agentTimeoutMs, clock } = this.parts;
    const observation = await observe();
    const nowMs = clock.wallMs();
    const step = nextStep(this.receiver, this.progress, observation, agentTimeoutMs, nowMs);
    this.progress = step.progress;
    if (step.changes.length === 0) return;
    // Save the progress first, so that the next leader still sends the message even if the problem ends. A failure is
    // ignored here, since the save after sending logs it.
    await this.save().catch(() => {});
    await this.send(changesMessage(this.receiver.label, step.changes), afterDelivery(step, nowMs));
  }

  private async send(message: NotificationMessage | null, ifDelivered: ReceiverProgress): Promise<void> {
    const { secrets, clock, logger } = this.parts;
    const { name, kind } = this.receiver;
    const address = await readAddress(secrets, name).catch(() => null);
    if (!this.isCurrent) return;
    const failure =
      address === null
        ? 'the leader lacks the key that decrypts its address'
        : await deliver(kind, address, message);
    if (failure !== null && failure !== this.progress.failure?.message)
      logger.warn(
        { receiver: name, why: failure },
        'a notification was not delivered, and will be sent again',
      );
    this.progress = failure === null ? ifDelivered : afterFailure(this.progress, failure, clock.wallMs());
  }

  private async save(): Promise<void> {
    const { replica } = this.parts;
    const { name } = this.receiver;
    if (
      !this.isCurrent ||
      JSON.stringify(this.progress) === JSON.stringify(readProgress(replica.stateMachine, name))
    )
      return;
    const writes = [recordWrite(replica.stateMachine, PROGRESS + name, this.progress)];
    await commit(replica, { kind: 'records-write', term: this.term, writes });
  }
}
