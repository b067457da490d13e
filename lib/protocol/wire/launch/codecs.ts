import type { MessageCodec } from '../codec.js';
import { ownCodec } from '../generated-service.js';
import type * as api from '../generated/tepui.js';
import { AGENT_MESSAGE_LIMIT_BYTES } from '../limits.js';

function codec<T>(name: string): MessageCodec<T> {
  return ownCodec(`tepui.v1.${name}`, AGENT_MESSAGE_LIMIT_BYTES, 'tepui/v1/launch.proto');
}

export const taskLaunch: MessageCodec<api.TaskLaunch> = codec('TaskLaunch');
export const taskInfoExtension: MessageCodec<api.TaskInfoExtension> = codec('TaskInfoExtension');
export const taskStatusExtension: MessageCodec<api.TaskStatusExtension> = codec('TaskStatusExtension');
export const taskProducts: MessageCodec<api.TaskProducts> = codec('TaskProducts');
export const launchAuthorization: MessageCodec<api.LaunchAuthorization> = codec('LaunchAuthorization');
