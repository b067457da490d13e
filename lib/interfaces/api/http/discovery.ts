// The catalogue over plain GET requests. See docs/reference/discovery.md.
import { TepuiError } from '../../../base/primitives/index.js';
import { prometheusTargets, type ServiceDirectory } from '../../../platform/discovery/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { catalogueOf, wantedBy } from '../discovery.js';
import type { HttpExchange } from './exchange.js';
import { sendError, sendJsonText } from './json-answers.js';
import type { HttpSource, HttpRoute } from './route.js';

const DEFAULT_WAIT_SECONDS = 60;
const WAIT_LIMIT_SECONDS = 600;

const PAGE = { methods: ['GET', 'HEAD'], action: 'service.read', access: 'guarded' } as const;

export const DISCOVERY_ROUTES: readonly HttpRoute[] = [
  // A blocking query holds its connection as an event stream does.
  {
    ...PAGE,
    client: 'framework',
    path: '/discovery/services',
    match: 'prefix',
    serve: answering(serveServices),
  },
  {
    ...PAGE,
    client: 'visitor',
    path: '/discovery/prometheus',
    match: 'exact',
    serve: answering(servePrometheus),
  },
];

function answering(
  serve: (exchange: HttpExchange, directory: ServiceDirectory) => Promise<void>,
): HttpRoute['serve'] {
  return async (exchange, { directory }: HttpSource) => {
    try {
      if (directory === undefined) throw new TepuiError('UNSUPPORTED', 'this master has no catalogue');
      await directory.refresh();
      await serve(exchange, directory);
    } catch (error) {
      sendError(exchange, error);
    }
  };
}

async function serveServices(exchange: HttpExchange, directory: ServiceDirectory): Promise<void> {
  const name = exchange.rest.slice(1).replaceAll(/%2f/gi, '/');
  const wanted = wantedBy(exchange.access, name);
  const seen = exchange.count('index');
  const waitSeconds = Math.min(exchange.count('wait') ?? DEFAULT_WAIT_SECONDS, WAIT_LIMIT_SECONDS);
  if (seen !== null && seen >= directory.index) await nextChange(exchange, directory, wanted, waitSeconds);
  const { index, services } = catalogueOf(directory, exchange.access, name);
  sendJsonText(exchange, 200, JSON.stringify({ index, services }), { 'x-tepui-index': index });
}

/** Resolves when a wanted service changes, the time is up, or the client is gone. */
function nextChange(
  exchange: HttpExchange,
  directory: ServiceDirectory,
  wanted: (service: api.DiscoveredService) => boolean,
  waitSeconds: number,
): Promise<void> {
  exchange.takeTime();
  return new Promise((resolve) => {
    const end = (): void => {
      unwatch();
      clearTimeout(timer);
      connection.end();
      resolve();
    };
    const unwatch = directory.watch(({ changed, removed }) => {
      if (changed.some(wanted) || removed.some(wanted)) end();
    });
    const timer = setTimeout(end, waitSeconds * 1000).unref();
    const connection = exchange.stream({ drained: () => {}, closed: end });
  });
}

async function servePrometheus(exchange: HttpExchange, directory: ServiceDirectory): Promise<void> {
  const { query } = exchange;
  const { services } = catalogueOf(directory, exchange.access, query.get('service') ?? '');
  sendJsonText(exchange, 200, JSON.stringify(prometheusTargets(services, query.get('port'))));
}
