// Who may use a route of the HTTP listener.
import { TepuiError } from '../../../base/primitives/index.js';
import type { Authority } from '../../../cluster/master/index.js';
import { accessRefusal, type HttpAccess } from '../../../protocol/net/index.js';
import type { HttpExchange } from './exchange.js';
import { httpStatusOf } from './json-answers.js';
import type { HttpRoute } from './route.js';

/** Resolves with false once the request has been refused. */
export async function admitRequest(
  exchange: HttpExchange,
  route: HttpRoute,
  rules: HttpAccess,
  authority: Authority | undefined,
): Promise<boolean> {
  const { headers } = exchange;
  let why =
    route.access === 'public'
      ? null
      : accessRefusal(headers, route.access === 'guarded' ? rules : { ...rules, open: true });
  if (why !== null && authority !== undefined && authority.mode !== 'off') {
    // Credentials open what was closed, so they must be valid in the mode `log` too. A browser adds passwords and
    // certificates to the requests of any page, but never a bearer token.
    exchange.strict = true;
    why = /^bearer /i.test(headers.authorization ?? '')
      ? null
      : accessRefusal(headers, { ...rules, open: true });
  }
  if (why !== null) exchange.sendText(403, why);
  if (why !== null || authority === undefined || route.action === 'api.call') return why === null;
  const { peer, certificate, strict = false } = exchange.caller;
  try {
    const { access, received, finish } = await authority.admit({
      credentials: { authorization: headers.authorization ?? null, certificate, peer },
      action: route.action,
      route: `${route.methods[0]} ${route.path}`,
      stream: false,
      strict,
      traceparent: exchange.caller.metadata('traceparent'),
    });
    exchange.meter = received;
    exchange.admitted(access, (status) => void finish({ error: null, status }));
    return true;
  } catch (error) {
    if (!(error instanceof TepuiError)) throw error;
    exchange.sendText(httpStatusOf(error), error.message);
    return false;
  }
}
