import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import type { LaunchOrder } from '../../../../lib/agent/common/link.js';
import { readControl } from '../../../../lib/agent/common/platform/cgroup-files.js';
import { ORCHESTRATOR_ID } from '../../../../lib/base/primitives/index.js';
import {
  agentReply,
  agentRequest,
  volumeAnswer,
  volumeCall,
  type Given,
  type VolumeDirectory,
  type api,
} from '../../../../lib/protocol/wire/index.js';
import { AgentRig } from '../../../support/agent/agent-process.js';
import { launch } from '../../../support/agent/launches.js';
import { WAIT_MS, resources } from '../../../support/agent/limited-tasks.js';
import { eventually } from '../../../support/eventually.js';

/** An agent process, to which the test sends the backup calls that the leader would send. */
export class BackupAgent extends AgentRig {
  private calls = 0;

  directoryOf({ id, instance, root }: VolumeDirectory): string {
    return path.join(root || this.directory, 'volumes', 'A1', `${id}@${instance}`);
  }

  /** Launches a task that has each volume under its id. Resolves once the task has created `ready` in the first volume. */
  async startWriter(
    id: string,
    script: string,
    volumes: readonly VolumeDirectory[],
    user: string = 'nobody',
  ): Promise<LaunchOrder> {
    const order = launch(this.master, id, {
      frameworkId: ORCHESTRATOR_ID,
      task: { command: { value: script, user }, resources: resources('cpus:0.1;mem:256') },
      volumes: volumes.map((volume) => ({ volume, containerPath: volume.id, readOnly: false })),
    });
    await eventually(
      () =>
        this.master.lastOf(order.task)?.state === 'RUNNING' &&
        fs.existsSync(`${this.directoryOf(volumes[0]!)}/ready`),
      WAIT_MS,
    );
    return order;
  }

  async ask(
    backup: Given<api.BackupCall>,
    verb: api.VolumeCallVerb = 'BACK_UP',
  ): Promise<api.BackupProgress> {
    return (await this.callVolumes({ verb, backup })).backup!;
  }

  async finishCopyCall(verb: api.CopyCallVerb, set: api.CopySetPlan): Promise<void> {
    await eventually(
      async () => (await this.callVolumes({ verb: 'COPY', copy: { verb, set } })).copy!.done,
      WAIT_MS,
    );
  }

  async callVolumes(call: Given<api.VolumeCall>): Promise<api.VolumeAnswer> {
    const id = ++this.calls;
    const volume = volumeCall.encode(call as api.VolumeCall);
    const body = agentRequest.encode({ agent_id: 'A1', without_root: false, volume });
    this.master.connection!.deliver({
      kind: 'relayed-call',
      call: { origin: 'm1', id, agentId: 'A1', body, refused: null },
    });
    const reply = await eventually(() => this.replies.find((one) => one.id === id), WAIT_MS);
    assert.equal(reply.refused, null);
    return volumeAnswer.decode(agentReply.decode(reply.body).output!.data);
  }

  async finish(backup: Given<api.BackupCall>, verb?: api.VolumeCallVerb): Promise<api.BackupProgress> {
    for (;;) {
      const progress = await this.ask(backup, verb);
      if (progress.done) return progress;
    }
  }

  /** Waits until the agent has started restic, and returns restic's pid. */
  untilResticRuns(): Promise<number> {
    const { pid } = this.agent!;
    const children = (): number[] =>
      readControl(`/proc/${pid}/task/${pid}`, 'children')!.split(' ').map(Number);
    return eventually(
      () => children().find((one) => readControl(`/proc/${one}`, 'comm') === 'restic'),
      WAIT_MS,
    );
  }
}
