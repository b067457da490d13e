import type { ServerResponse } from 'node:http';
import { writeChunk } from '../../../protocol/net/index.js';
import {
  encodeMesos,
  mesosCodecs,
  toNanoseconds,
  recordIo,
  type MesosMediaType,
  type executor,
  type mesos,
} from '../../../protocol/wire/index.js';
import type { AgentEventStream, ExecutorEvent } from '../../tasks/executors/types.js';
import { COMMON_HEADERS } from './exchange.js';

/** Framework messages are dropped while the executor has more than this many bytes unread. */
const MESSAGES_LIMIT_BYTES = 16 << 20;
/** The event stream is closed when the executor has more than this many bytes unread. */
const UNREAD_LIMIT_BYTES = 256 << 20;

/** Begins the RecordIO response to a SUBSCRIBE. */
export function openEventStream(
  response: ServerResponse,
  mediaType: MesosMediaType,
  agentInfo: mesos.AgentInfo,
): AgentEventStream {
  response.writeHead(200, { ...COMMON_HEADERS, 'Content-Type': mediaType });
  return {
    send: (event) => {
      if (response.writableLength > UNREAD_LIMIT_BYTES) return void response.destroy();
      if (event.kind === 'message' && response.writableLength > MESSAGES_LIMIT_BYTES) return;
      writeChunk(response, recordIo(encodeMesos('executorEvent', mediaType, mesosEvent(event, agentInfo))));
    },
    close: () => void response.end(),
  };
}

function mesosEvent(event: ExecutorEvent, agentInfo: mesos.AgentInfo): executor.Event {
  switch (event.kind) {
    case 'subscribed': {
      const { executorInfo, frameworkInfo } = event.executor;
      const subscribed = {
        executor_info: mesosCodecs.executorInfo.decode(Buffer.from(executorInfo, 'base64')),
        framework_info: mesosCodecs.frameworkInfo.decode(Buffer.from(frameworkInfo, 'base64')),
        agent_info: agentInfo,
        container_id: { value: event.containerId },
      };
      return { type: 'SUBSCRIBED', subscribed };
    }
    case 'launch': {
      const task = mesosCodecs.taskInfo.decode(Buffer.from(event.taskInfo, 'base64'));
      return { type: 'LAUNCH', launch: { task } };
    }
    case 'kill': {
      const { taskId, graceMs } = event;
      const policy = graceMs === null ? {} : { kill_policy: { grace_period: toNanoseconds(graceMs) } };
      return { type: 'KILL', kill: { task_id: { value: taskId }, ...policy } };
    }
    case 'acknowledged': {
      const acknowledged = { task_id: { value: event.taskId }, uuid: Buffer.from(event.uuid, 'hex') };
      return { type: 'ACKNOWLEDGED', acknowledged };
    }
    case 'message':
      return { type: 'MESSAGE', message: { data: event.data } };
    case 'shutdown':
      return { type: 'SHUTDOWN' };
  }
}
