import { assert } from '../../base/primitives/index.js';
import type { Replica } from '../../consensus/replica/index.js';

/**
 * The wire numbers of the calls that masters make to the leader. Never change or reuse a number, because masters of
 * different releases talk to each other. Number 3 is retired.
 */
export const CALL_METHODS: {
  readonly accept: 1;
  readonly decline: 2;
  readonly agentSilence: 4;
  readonly offers: 5;
  readonly explain: 6;
  readonly transfer: 7;
  readonly silentAgents: 10;
  readonly leases: 11;
  readonly confirmRoutes: 20;
  readonly schedulerSteps: 30;
} = {
  accept: 1,
  decline: 2,
  agentSilence: 4,
  offers: 5,
  explain: 6,
  transfer: 7,
  silentAgents: 10,
  leases: 11,
  confirmRoutes: 20,
  schedulerSteps: 30,
};

/**
 * The wire numbers of the best-effort messages that one master pushes to another. Never change or reuse a number.
 * Numbers 1, 60 and 61 are retired.
 */
export const PUSH_TOPICS = {
  rescind: 2,
  /** Rescinds all offers that the receiving master has been sent so far, in the given term or earlier. */
  offersVoid: 3,
  offers: 4,
  toFramework: 5,
  toExecutor: 6,
  agentRequest: 20,
  agentReply: 21,
  peerQuestion: 40,
  peerAnswer: 41,
  backupProbe: 42,
  backupProbeAnswer: 43,
  statusQuestion: 44,
  statusAnswer: 45,
  /** The sender stops on request. */
  stopping: 46,
  trafficQuestion: 50,
  trafficAnswer: 51,
} as const;

const STREAMS_PER_BOOT = 2 ** 32;
const LARGEST_BOOT = 2 ** 20;

/** Returns the boot count that a master had when it accepted the stream with this number. */
export function bootOfStream(stream: number): number {
  return Math.floor(stream / STREAMS_PER_BOOT);
}

/**
 * Numbers the streams that a master accepts. A number includes the master's boot count, so it is never reused with the
 * same data directory. This lets `Connection.stream` distinguish a stream from one that the same master had before a
 * restart.
 */
export class StreamNumbers {
  private readonly replica: Replica;
  private boot: number | null = null;
  private count = 0;

  constructor(replica: Replica) {
    this.replica = replica;
  }

  next(): number {
    this.boot ??= this.replica.status().self.boot;
    assert(this.boot < LARGEST_BOOT, () => `boot ${this.boot}: stream numbers would not be exact`);
    return this.boot * STREAMS_PER_BOOT + ++this.count;
  }
}
