import type { Exchange } from './exchange.js';
import { expose, METRICS_TYPE } from './metrics.js';
import type { HttpSource } from './route.js';

export function serveLiveness(exchange: Exchange): void {
  exchange.sendText(200, 'ok');
}

/** A master is ready while it knows a leader and serves clients. Otherwise the response says why not. */
export function serveReadiness(exchange: Exchange, { replica }: HttpSource): void {
  const { trouble } = replica.status();
  if (trouble === null) exchange.sendText(200, 'ok');
  else exchange.sendText(503, trouble);
}

export function serveMetrics(exchange: Exchange, { replica, zookeeper }: HttpSource): void {
  exchange.send(200, { 'content-type': METRICS_TYPE }, expose(replica, zookeeper));
}
