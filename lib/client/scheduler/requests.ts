import { relayService, schedulersService, type Given, type api } from '../../protocol/wire/index.js';
import type { ClientPorts, ConnectionOptions } from '../connection/connection.js';
import { Endpoints } from '../connection/endpoints.js';
import { FileClient } from '../files/index.js';
import { MasterRequests } from '../connection/requests.js';
import { listedTaskOf } from './task-info.js';
import type { ListedTask, ListedTaskState, TaskLogs } from './types.js';

const REQUEST_TIMEOUT_MS = 30_000;

/** A scheduler's unary calls and transfers. They also work after `close`, and each then closes its connection again. */
export class SchedulerUnaryCalls {
  private readonly endpoints: Endpoints;
  private readonly requests: MasterRequests;
  private readonly newFileClient: () => FileClient;
  private fileClient: FileClient | null = null;
  private callCount = 0;
  private isClosed = false;

  constructor(options: ConnectionOptions, ports: ClientPorts) {
    const { dial, world } = ports;
    this.newFileClient = () => new FileClient(options, ports);
    this.endpoints = new Endpoints(options.addresses, dial, world);
    this.requests = new MasterRequests(this.endpoints, world, REQUEST_TIMEOUT_MS);
  }

  async *tasks(
    scheduler: Given<api.SchedulerName>,
    state?: ListedTaskState,
  ): AsyncGenerator<ListedTask, void> {
    const phases = state === undefined ? [] : [state.toUpperCase() as api.ScheduledTaskInfoPhase];
    let after = '';
    do {
      const request = { scheduler, phases, after };
      const reply = await this.track(
        this.requests.send(schedulersService.methods.listScheduledTasks, request, true),
      );
      yield* reply.items.map(listedTaskOf);
      after = reply.next;
    } while (after !== '');
  }

  async logs(scheduler: Given<api.SchedulerName>, id: string): Promise<TaskLogs> {
    const reply = await this.track(
      this.requests.send(relayService.methods.readLogs, { scheduler, id }, true),
    );
    const [stdout, stderr] = [Buffer.from(reply.stdout).toString(), Buffer.from(reply.stderr).toString()];
    return { stdout, stderr, truncated: reply.truncated };
  }

  transfer<T>(work: (files: FileClient) => Promise<T>): Promise<T> {
    return this.track(work((this.fileClient ??= this.newFileClient())));
  }

  /** Whether a call or a transfer of a file is under way. */
  get isBusy(): boolean {
    return this.callCount > 0;
  }

  async remove(request: Given<api.RemoveSchedulerRequest>): Promise<void> {
    await this.track(this.requests.send(schedulersService.methods.removeScheduler, request, 'changes-once'));
  }

  close(): void {
    this.isClosed = true;
    if (this.callCount > 0) return;
    this.endpoints.close();
    this.fileClient?.close();
    this.fileClient = null;
  }

  private async track<T>(call: Promise<T>): Promise<T> {
    this.callCount++;
    try {
      return await call;
    } finally {
      this.callCount--;
      if (this.isClosed) this.close();
    }
  }
}
