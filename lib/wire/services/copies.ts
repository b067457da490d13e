import type { MessageCodec } from '../codec.js';
import { ownCodec } from '../generated-service.js';
import type { CopyPlan } from '../generated/tepui.js';

export const COPY_PLAN: MessageCodec<CopyPlan> = ownCodec('tepui.v1.CopyPlan');
