/** Where well-known images keep their data. An image's own VOLUME is not known before an agent has pulled it. */
import { posix } from 'node:path';
import { imageReferenceOf } from '../../../../base/index.js';

/** By the last part of an image's name. */
const DATA_PATHS: ReadonlyMap<string, string> = new Map([
  ...['postgres', 'postgis', 'pgvector', 'timescaledb'].map(
    (name) => [name, '/var/lib/postgresql/data'] as const,
  ),
  ...['mysql', 'mariadb', 'percona', 'mysql-server'].map((name) => [name, '/var/lib/mysql'] as const),
  ...['redis', 'valkey', 'minio', 'gitea', 'neo4j', 'zookeeper'].map((name) => [name, '/data'] as const),
  ...['wordpress', 'nextcloud'].map((name) => [name, '/var/www/html'] as const),
  ['mongo', '/data/db'],
  ['rabbitmq', '/var/lib/rabbitmq'],
  ['cassandra', '/var/lib/cassandra'],
  ['couchdb', '/opt/couchdb/data'],
  ['clickhouse-server', '/var/lib/clickhouse'],
  ['elasticsearch', '/usr/share/elasticsearch/data'],
  ['grafana', '/var/lib/grafana'],
  ['jenkins', '/var/jenkins_home'],
  ['prometheus', '/prometheus'],
  ['registry', '/var/lib/registry'],
]);

const DATA_TARGET =
  /^\/(?:data|prometheus|bitnami|var\/jenkins_home|var\/lib\/[^/]+|var\/opt\/mssql)(?:\/|$)|\/data$/;
const DATA_NAME = /(?:^|[._-])(?:\w*data|db|uploads|storage)$/i;
const DATA_FILE = /\.(?:db|sqlite3?|rdb|aof)$|^acme\.json$/i;

export function dataPathOf(
  image: string | undefined,
  environment: Readonly<Record<string, string | null>>,
): string | undefined {
  const { path = '', tag = '' } = imageReferenceOf(image ?? '') ?? {};
  const name = posix.basename(path);
  const known = DATA_PATHS.get(name);
  if (known !== '/var/lib/postgresql/data') return known;
  // From version 18 on, the image's data is in a directory for each version.
  const isOld = name !== 'postgres' || Number.parseInt(tag, 10) < 18;
  return environment['PGDATA'] ?? (isOld ? known : '/var/lib/postgresql');
}

/** Whether a writable bind plainly holds what its container writes. */
export function looksLikeData(source: string, target: string, kind: 'file' | 'directory'): boolean {
  const name = posix.basename(source);
  return kind === 'file' ? DATA_FILE.test(name) : DATA_TARGET.test(target) || DATA_NAME.test(name);
}
