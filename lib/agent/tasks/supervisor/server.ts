import fs from 'node:fs';
import net from 'node:net';
import type { Logger } from '../../../base/primitives/index.js';
import type { TaskRef } from '../../common/types.js';
import type { ProcessOutcome } from './port.js';
import {
  MessageReader,
  PROTOCOL_VERSION,
  sendMessage,
  type FromSupervisor,
  type ToSupervisor,
} from './protocol.js';
import type { TaskSupervisor } from './task-supervisor.js';

/** The most bytes that the agent may leave unread before it is disconnected. It gets the full state when it reconnects. */
const UNREAD_LIMIT_BYTES = 64 << 20;

/** The task supervisor's socket. It serves one agent at a time: a newer connection replaces the older one. */
export class SupervisorServer {
  private readonly socketPath: string;
  private readonly logger: Logger;
  private readonly onShutDown: () => void;
  private readonly server: net.Server;
  private agent: net.Socket | undefined;
  private supervisor: TaskSupervisor | undefined;

  constructor(socketPath: string, logger: Logger, onShutDown: () => void) {
    this.socketPath = socketPath;
    this.logger = logger;
    this.onShutDown = onShutDown;
    this.server = net.createServer((socket) => this.accept(socket));
  }

  get hasAgent(): boolean {
    return this.agent !== undefined;
  }

  /** Starts listening. The caller holds the supervisor's lock, so an existing socket file was left by a dead process. */
  listen(supervisor: TaskSupervisor): Promise<void> {
    this.supervisor = supervisor;
    fs.rmSync(this.socketPath, { force: true });
    return new Promise((resolve, reject) => {
      this.server.once('error', reject);
      this.server.listen(this.socketPath, () => {
        fs.chmodSync(this.socketPath, 0o600);
        resolve();
      });
    });
  }

  close(): void {
    this.server.close();
    this.agent?.destroy();
  }

  started(ref: TaskRef, pid: number): void {
    this.send({ op: 'started', ref, pid });
  }

  ended(ref: TaskRef, outcome: ProcessOutcome): void {
    this.send({ op: 'ended', ref, outcome });
  }

  private accept(socket: net.Socket): void {
    this.agent?.destroy();
    this.agent = socket;
    const reader = new MessageReader<ToSupervisor>();
    socket.on('data', (chunk) => {
      if (this.agent !== socket) return;
      try {
        reader.push(chunk, (message) => this.handle(message));
      } catch (error) {
        this.logger.error({ error: String(error) }, 'closing a connection that cannot be read');
        socket.destroy();
      }
    });
    socket.on('error', (error) =>
      this.logger.warn({ error: error.message }, 'error on the connection to the agent'),
    );
    socket.on('close', () => {
      if (this.agent === socket) this.agent = undefined;
    });
    const tasks = this.supervisor?.tasks() ?? [];
    this.send({
      op: 'hello',
      version: PROTOCOL_VERSION,
      pid: process.pid,
      views: true,
      tasks,
    });
  }

  private handle(message: ToSupervisor): void {
    const { supervisor } = this;
    if (supervisor === undefined) return;
    switch (message.op) {
      case 'run':
        supervisor.run(message.order);
        break;
      case 'kill':
        supervisor.kill(message.ref, message.graceMs, message.limitation);
        break;
      case 'forget':
        supervisor.forget(message.ref);
        break;
      case 'shut-down':
        this.onShutDown();
        break;
      default:
        this.logger.warn(
          { op: (message as { op: unknown }).op },
          'ignoring an unknown request from a newer agent',
        );
    }
  }

  private send(message: FromSupervisor): void {
    if (this.agent === undefined) return;
    sendMessage(this.agent, message);
    if (this.agent.writableLength > UNREAD_LIMIT_BYTES) this.agent.destroy();
  }
}
