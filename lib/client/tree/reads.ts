import type { TepuiError } from '../../base/primitives/index.js';
import type { Given, api } from '../../protocol/wire/index.js';
import type { SettleCall } from '../connection/calls.js';
import type { MasterConnection } from '../connection/master-connection.js';
import { CUT_OFF_TIMEOUT_MS, CallPipeline } from '../connection/pipeline.js';
import { numberOfId, refusalError, requestId, type ChannelUser, type ZnodeChannel } from './channel.js';
import { ANSWER_TIMEOUT_MS, type TreeContext } from './context.js';

/** Pipelines a `Tree`'s reads. Reads change nothing, so they need no session, and an unanswered read is simply sent again. */
export class TreeReads implements ChannelUser {
  private readonly channel: ZnodeChannel;
  private readonly pipeline: CallPipeline<Given<api.ReadZnodeRequest>, api.ReadZnodeReply>;

  constructor({ endpoints, world, callTimeoutMs }: TreeContext, channel: ZnodeChannel) {
    this.channel = channel;
    this.pipeline = new CallPipeline({
      world,
      callTimeoutMs,
      window: 1000,
      queueLimit: 100_000,
      answerTimeoutMs: ANSWER_TIMEOUT_MS,
      cutOffTimeoutMs: CUT_OFF_TIMEOUT_MS,
      readOnly: true,
      maySend: () => true,
      stuck: (error, keep) => channel.restart(error, keep),
      trouble: () => endpoints.outageError(),
    });
  }

  read(request: Given<api.ReadZnodeRequest>, settle: SettleCall<api.ReadZnodeReply>): void {
    this.channel.start();
    this.pipeline.submit(request, settle);
  }

  attach(connection: MasterConnection): void {
    this.pipeline.attach(connection, (number, read) =>
      this.channel.send({ id: requestId('read', number), read }),
    );
  }

  detach(): void {
    this.pipeline.detach();
  }

  heard(): void {
    this.pipeline.recordMessage();
  }

  receive({ id, read, refused }: api.ZnodeReply): void {
    if (read === undefined) return this.pipeline.refused(numberOfId(id), refusalError(refused));
    this.channel.markServing();
    this.pipeline.answered(numberOfId(id), read);
  }

  drained(): void {
    this.pipeline.drained();
  }

  denied(error: TepuiError): void {
    this.pipeline.reject(() => true, error);
  }

  close(): void {
    this.pipeline.close();
  }
}
