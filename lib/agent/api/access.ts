import type { IncomingMessage } from 'node:http';
import { accessRefusal, type HttpAccess } from '../../wire/index.js';
import type { AgentAction } from '../calls/table.js';
import { HttpRefusal } from './exchange.js';

export type AgentAccess = Omit<HttpAccess, 'members'>;

const CLOSED =
  'This agent serves only its executors and its status over HTTP, since it has no authentication. Use `tepui logs`, ' +
  "`files`, `exec` and `top`, which go through the masters, or set `http.open: true` in the agent's configuration.";

/** Unlike a master, an agent does not trust loopback: it may be root, and every task can reach it there. */
export function authorize(
  request: IncomingMessage,
  action: AgentAction,
  access: AgentAccess | undefined,
): void {
  if (action === 'status.read') return;
  const refusal =
    access?.open === true ? accessRefusal(request.headers, { ...access, members: () => [] }) : CLOSED;
  if (refusal !== null) throw new HttpRefusal(403, refusal);
}
