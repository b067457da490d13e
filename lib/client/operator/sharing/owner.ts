import type { Given, api } from '../../../protocol/wire/index.js';

export type AskIdentity = (request: Given<api.WhoAmIRequest>) => Promise<api.WhoAmIReply>;

/**
 * Returns the owner to record in a new reservation or volume: the caller, if its policies would not let it delete one
 * that has no owner. Otherwise there is none, so that the reservations of several operators merge.
 */
export async function defaultOwner(
  ask: AskIdentity,
  action: 'reservation.delete' | 'volume.delete',
  role: string,
): Promise<string | null> {
  const { principal, answers } = await ask({ questions: [{ action, target: { roles: [role], owner: '' } }] });
  return answers[0] === true || principal === '' ? null : principal;
}
