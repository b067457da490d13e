import assert from 'node:assert/strict';
import {
  afterAnswer,
  afterRefusal,
  dueCalls,
  type DueCall,
} from '../../../../../lib/platform/orchestrator/volumes/core/copies/calls.js';
import { directoryNames } from '../../../../../lib/platform/orchestrator/volumes/core/copies/members.js';
import {
  liveCopies,
  setWrite,
  setsUnder,
  type CopySet,
} from '../../../../../lib/platform/orchestrator/volumes/core/copies/records.js';
import {
  afterReports,
  reportingAgents,
  type Reports,
} from '../../../../../lib/platform/orchestrator/volumes/core/copies/reports.js';
import { isHeard, type World } from '../../../../../lib/platform/orchestrator/engine/world.js';
import type { api } from '../../../../../lib/protocol/wire/index.js';
import type { ModelCluster, ModelTask } from './model-cluster.js';

const TICK_MS = 250;

export function allSets(world: World): CopySet[] {
  return world.owners().flatMap((owner) => setsUnder(world, owner));
}

interface Held {
  epoch: number;
  primary: boolean;
  members: string[];
  /** The newest snapshot. On a primary, `sequence` counts the writes of its tasks. */
  snapshot?: { epoch: number; sequence: number; atMs: number };
}

/** A model of the agents' side of copy sets, as copies.proto describes it, and of the leader's calls to them. */
export class ModelCopies {
  /** The volumes whose files a dropped copy has left behind, each as `AGENT NAME`. */
  readonly unpacked: string[] = [];
  /** What each agent has of each copy set, by the key `AGENT SET`. */
  readonly held: Map<string, Held> = new Map();
  /** Returns the message with which an agent refuses a call, or false to accept the call. */
  refuse: (call: DueCall) => string | false = () => false;
  /** Returns whether a call is lost on its way to the agent. */
  loses: (call: DueCall) => boolean = () => false;
  /** Whether primaries send snapshots continuously. If false, only a flush copies anything. */
  streams = true;
  /** The id of an agent whose disk accepts no more snapshots, or empty. */
  broken = '';
  private readonly cluster: ModelCluster;

  constructor(cluster: ModelCluster) {
    this.cluster = cluster;
  }

  start(): void {
    const { truth, time } = this.cluster;
    for (const set of allSets(truth)) {
      this.followPlan(set);
      const call = dueCalls(truth, set).find((one) => !this.loses(one));
      const writes =
        call === undefined
          ? afterReports(truth, set, this.reports(set), time.wallMs())
          : [setWrite(this.answer(set, call))];
      if (writes.length > 0) this.cluster.call(() => writes);
    }
    time.after(TICK_MS, () => this.start());
  }

  reports(set: CopySet): Reports {
    const heard = reportingAgents(this.cluster.truth, set).filter((id) => this.isUp(id));
    return new Map(heard.map((id) => [id, this.status(id, set) ?? null]));
  }

  private isUp(agentId: string): boolean {
    return isHeard(this.cluster.truth.agent(agentId));
  }

  private users({ id, primary }: CopySet): ModelTask[] {
    return this.cluster
      .live()
      .filter(
        ({ info, facts }) => facts.agentId === primary && info.launch!.copy_sets.some((one) => one.id === id),
      );
  }

  private followPlan(set: CopySet): void {
    const copies = liveCopies(set).map(({ agentId }) => agentId);
    for (const id of set.members.length === 0
      ? []
      : [set.primary, ...copies].filter((one) => this.isUp(one))) {
      const held = this.held.get(`${id} ${set.id}`) ?? { epoch: 0, primary: false, members: [] };
      if (held.epoch < set.epoch)
        this.held.set(`${id} ${set.id}`, {
          ...held,
          epoch: set.epoch,
          primary: held.primary && id === set.primary,
        });
    }
    if (this.streams) for (const id of copies) this.send(set, id);
    const own = this.held.get(`${set.primary} ${set.id}`);
    if (own?.primary) own.snapshot!.sequence += this.users(set).length;
  }

  private send(set: CopySet, to: string): void {
    const [source, target] = [set.primary, to].map((id) =>
      this.isUp(id) ? this.held.get(`${id} ${set.id}`) : undefined,
    );
    if (!source?.primary || target?.epoch !== source.epoch || to === this.broken) return;
    target.members = source.members;
    target.snapshot = { ...source.snapshot!, epoch: source.epoch, atMs: this.cluster.time.wallMs() };
  }

  private answer(set: CopySet, call: DueCall): CopySet {
    const { truth, time } = this.cluster;
    const { verb, agentId, epoch, to } = call;
    const key = `${agentId} ${set.id}`;
    const held = this.held.get(key);
    const refusal = epoch < (held?.epoch ?? 0) ? 'old epoch' : this.refuse(call);
    if (refusal !== false) return afterRefusal(set, call, refusal, time.wallMs());
    const members = directoryNames(call.members);
    if (verb === 'DROP') assert.ok(!held?.primary || held.epoch < epoch, 'a primary is dropped');
    if (verb === 'DROP') this.unpacked.push(...members.map((name) => `${agentId} ${name}`));
    if (verb === 'PROMOTE')
      assert.ok(
        members.every((one) => held!.members.includes(one)),
        'an incomplete copy is promoted',
      );
    if (verb === 'FLUSH') assert.equal(this.users(set).length, 0, 'a task writes during the flush');
    if (verb === 'FLUSH') this.send(set, to!);
    else if (verb === 'FENCE') held!.epoch = epoch;
    else if (verb === 'DROP' || members.length === 0) this.held.delete(key);
    else
      this.held.set(key, {
        epoch,
        members,
        primary: true,
        snapshot: held?.snapshot ?? { epoch, sequence: 0, atMs: 0 },
      });
    return afterAnswer(truth, set, call, this.status(agentId, set), time.wallMs());
  }

  private status(agentId: string, { id }: CopySet): api.CopySetStatus | undefined {
    const held = this.held.get(`${agentId} ${id}`);
    if (held === undefined) return undefined;
    const { snapshot, ...rest } = held;
    const aged = snapshot && {
      ...snapshot,
      age_ms: this.cluster.time.wallMs() - snapshot.atMs,
      age_is_estimate: false,
    };
    return {
      id,
      ...rest,
      copies: [],
      fault: agentId === this.broken ? 'the disk is full' : '',
      ...(aged && { snapshot: aged }),
    };
  }
}
