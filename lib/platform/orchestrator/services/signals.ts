// Implements `onChange: signal`. A signal or a new file can break a program, so instances get them in waves of 1, 1, 2, 4, …
import { containersOf, onChangeOf } from '../../../workloads/spec/index.js';
import type { Delivery } from '../engine/core.js';
import { renderFor } from '../launch/index.js';
import { isActive, type ServiceMember } from './pass.js';
import type { VersionRecord } from './records.js';
import type { Rollout } from './rollout.js';
import { peersOf } from './stateful.js';

/** An instance has survived a signal if it is available this long afterwards. */
const TRIAL_MS = 1_000;
/** A program that is not ready yet gets this long to install its signal handler. */
const START_MS = 5_000;

export function stepSignals(rollout: Rollout): { deliveries: Delivery[]; signalled: string | undefined } {
  const { pass, inputs, retries } = rollout;
  let { signalled } = rollout.status;
  const followers = pass.members.flatMap((member) => {
    const version = member.instance.inputs && isActive(member) ? inputs.versionOf(member) : null;
    const digest = version && inputs.digests(version)?.signal;
    return digest && inputs.obstacle(version) === null ? { member, version, digest } : [];
  });
  const deliveries: Delivery[] = [];
  const due: typeof followers = [];
  let [confirmed, onTrial, isFailing] = [0, 0, retries.arePending];
  for (const follower of followers) {
    const { member, version, digest } = follower;
    const { inputs: given, signalledMs, streak } = member.instance;
    const isAvailable = rollout.isAvailable(member);
    const isHeard = pass.isHeardFrom(member);
    if (given!.signal === null) {
      if (isHeard) deliveries.push(...deliver(rollout, member, version, digest));
      // Count the instance as on trial, which holds up the next wave, unless its agent is silent or cannot write the files.
      onTrial += Number(
        isHeard && signalledMs !== undefined && !pass.world.delivery(member.instance.id)?.fault,
      );
    } else if (given!.signal !== digest) due.push(follower);
    else if (signalledMs === undefined) {
      confirmed += Number(isAvailable);
      isFailing ||= isHeard && !isAvailable && streak !== undefined;
    } else if (pass.hasLasted(signalledMs, TRIAL_MS) && isAvailable) {
      pass.update(member, { signalledMs: undefined });
      confirmed++;
    } else onTrial += Number(isHeard);
  }
  // Send no signal while instances fail and none has survived this change: the first one may have died of the signal.
  const isSuspect = isFailing && confirmed === 0 && due.some(({ digest }) => digest === signalled);
  let allowance = onTrial > 0 || isSuspect ? 0 : Math.max(1, confirmed);
  let waiting = 0;
  for (const { member, digest } of due) {
    const { instance, tasks, passing } = member;
    if (
      !pass.isHeardFrom(member) ||
      tasks.some(({ state, pullSteps }) => state === 'TASK_STAGING' || pullSteps !== undefined)
    )
      continue;
    if (!passing && !pass.hasAged(instance.launchedMs, START_MS)) continue;
    // Make only ready instances wait for their wave. A signal to an unready one harms no client, and may be what it needs.
    if (passing && allowance-- <= 0) {
      waiting++;
      continue;
    }
    if (passing) signalled = digest;
    pass.update(member, {
      inputs: { ...instance.inputs!, signal: null },
      ...(passing && { signalledMs: pass.nowMs }),
    });
  }
  if (waiting > 0)
    pass.notes.push('instances get their new files in turn, once those that have them are ready');
  return { deliveries, signalled };
}

function deliver(
  rollout: Rollout,
  member: ServiceMember,
  version: VersionRecord,
  digest: string,
): Delivery[] {
  const { pass, inputs } = rollout;
  const { instance } = member;
  const { spec } = version;
  const revision = pass.world.record(pass.records.inputsKey)?.version ?? 0;
  // Wait for the next step, since the values that this step has adopted are not committed yet.
  if (pass.isWritten(pass.records.inputsKey)) return [];
  const id = `${digest} ${revision}`;
  const outcome = pass.world.delivery(instance.id);
  if (outcome?.id === id && outcome.fault === null) {
    const trial = instance.signalledMs !== undefined && { signalledMs: pass.nowMs };
    pass.update(member, { inputs: { ...instance.inputs!, signal: digest }, ...trial });
  } else if (outcome?.fault)
    pass.notes.push(`the files of ${instance.id} are not rewritten: ${outcome.fault}`);
  const reactions = onChangeOf(spec);
  const agent = pass.world.agent(instance.agentId)!;
  const peers = spec.stateful ? peersOf(rollout, spec, agent) : [];
  const self = peers.find(({ ordinal }) => ordinal === instance.ordinal);
  const ports = Object.fromEntries(instance.ports.map(({ name, port }) => [name, port]));
  const identity = { id: instance.id, ...(self && { self }), peers, lookups: inputs.lookups(version) };
  const live = new Set(member.tasks.flatMap((task) => (task.terminal ? [] : task.id)));
  const rewrites: Delivery['rewrites'] = () => {
    const rendered =
      reactions.lookups === 'signal' ? containersOf(renderFor(spec, agent, ports, identity)) : [];
    return containersOf(spec)
      .map((container, i) => ({
        task_id: instance.taskIds[i]!,
        revision,
        files: (rendered[i]?.files ?? [])
          .filter((_, k) => container.files[k]!.template && container.files[k]!.content.includes('lookups'))
          .map(({ path, content, executable }) => ({ path, content: Buffer.from(content), executable })),
        secrets: reactions.secrets === 'signal' && container.secretFiles !== undefined,
        signal: reactions.signal,
      }))
      .filter(({ task_id, files, secrets }) => live.has(task_id) && (files.length > 0 || secrets));
  };
  return [{ instanceId: instance.id, id, agentId: agent.id, rewrites }];
}
