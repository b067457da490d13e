import { TepuiError } from '../../../base/primitives/index.js';
import type { master } from '../../../protocol/wire/index.js';

/** Sends one call of Mesos's operator API. A call that changes something resolves with null. */
export type SendCall = (call: master.Call) => Promise<master.Response | null>;

type Read = 'GET_AGENTS' | 'GET_QUOTA' | 'GET_WEIGHTS';

export async function read<Type extends Read>(
  send: SendCall,
  type: Type,
): Promise<Extract<master.Response, { readonly type: Type }>> {
  const response = await send({ type });
  if (response?.type === type) return response as Extract<master.Response, { readonly type: Type }>;
  throw new TepuiError('MALFORMED', `${type} was answered with ${response?.type ?? 'nothing'}`);
}

/** Returns whether the call only reads, so that it is safe to repeat after a lost reply. */
export function isRead({ type }: master.Call): boolean {
  return /^(?:GET|LIST|READ)_/.test(type);
}
