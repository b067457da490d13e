// Images of nginx, an application, PostgreSQL and Redis, made from Debian's packages.
import fs from 'node:fs';
import path from 'node:path';
import { cached, runTool } from '../../../compat/frameworks/install.js';
import { debianPackages } from '../../../support/debian-packages.js';

export const IMAGES = ['nginx', 'app', 'postgres', 'redis'] as const;

const PG = '/usr/lib/postgresql/15';
/** The packages that are only unpacked, since installing them would start servers on this host. */
const SERVERS = ['nginx', 'postgresql-15', 'postgresql-client-15', 'redis-tools', 'docker.io'];
const LIBRARIES = [
  'libpq5',
  'libicu72',
  'libxml2',
  'libldap-2.5-0',
  'libpcre2-8-0',
  'libreadline8',
  'libssl3',
  'tzdata',
  'libjemalloc2',
  'liblzf1',
  'libatomic1',
];

/** With this configuration, nginx resolves `app` once, and repeats no request. */
const NGINX_CONF = `daemon off; user app; error_log stderr; pid /tmp/pid;
events {}
http {
  access_log off;
  server { listen 80; location / { proxy_pass http://app:8080; proxy_next_upstream off; } }
}
`;

const VISIT = `#!/bin/sh
id=$(${PG}/bin/psql -h db -U postgres -Atqc 'insert into visits default values returning id' 2>&1) ||
  echo 'Status: 500 Failed'
printf 'Content-Type: text/plain\\n\\n%s %s' "$TEPUI_INSTANCE_ID" "$id"
`;

const START_POSTGRES = `#!/bin/sh -e
export PGDATA=/data/pg PATH=${PG}/bin:/bin
if [ ! -e $PGDATA ]; then
  initdb --no-sync --no-locale --auth=trust
  echo 'host all all all trust' >> $PGDATA/pg_hba.conf
  echo 'create table visits (id serial)' | postgres --single postgres
fi
exec postgres -h '*' -k /tmp -c jit=off
`;

/**
 * A script that starts PostgreSQL as the official image does: as root, which prepares the volume and reads the
 * password.
 */
const START_WITH_PASSWORD = `#!/bin/sh -e
export PGDATA=/var/lib/postgresql/data PATH=${PG}/bin:/bin
chown postgres $PGDATA
chmod 700 $PGDATA
if [ ! -e $PGDATA/PG_VERSION ]; then
  su -p postgres -s /bin/sh -c "${PG}/bin/initdb --no-sync --no-locale --auth-host=scram-sha-256 --pwfile=$POSTGRES_PASSWORD_FILE"
  echo 'host all all all scram-sha-256' >> $PGDATA/pg_hba.conf
fi
exec su -p postgres -s /bin/sh -c "exec ${PG}/bin/postgres -h '*' -k /tmp -c jit=off"
`;

const RESOLVE_C = `#include <netdb.h>
#include <stdio.h>
int main(int count, char **words) {
  struct addrinfo *found;
  char host[64];
  if (count != 2 || getaddrinfo(words[1], 0, 0, &found)) return 1;
  getnameinfo(found->ai_addr, found->ai_addrlen, host, sizeof host, 0, 0, NI_NUMERICHOST);
  return puts(host) < 0;
}
`;

/** Returns an OCI layout with a tag for each image. The first call needs the package mirror. */
export function buildImages(): string {
  const recipe = runTool('sha256sum', [new URL(import.meta.url).pathname]).slice(0, 12);
  return path.join(cached(`stack-images-${recipe}`, build), 'layout');
}

function build(dir: string): void {
  debianPackages('umoci', 'busybox-static', 'musl-tools', 'docker-registry', ...LIBRARIES);
  const [debian, layout] = [path.join(dir, 'debian'), path.join(dir, 'layout')];
  fs.mkdirSync(debian, { recursive: true });
  const unpack = 'cd "$0"; apt-get download "$@"; for one in *.deb; do dpkg -x "$one" .; done';
  runTool('sh', ['-ec', unpack, debian, ...SERVERS]);
  runTool('umoci', ['init', '--layout', layout]);
  const [nginx, app, postgres, redis] = IMAGES.map((name) => new Root(dir, name)) as [Root, Root, Root, Root];

  nginx.addProgram(debian, '/usr/sbin/nginx');
  nginx.write('/etc/nginx/nginx.conf', NGINX_CONF);
  nginx.write('/var/lib/nginx/.keep', '');
  nginx.pack(layout, ['/usr/sbin/nginx']);

  app.addProgram(debian, `${PG}/bin/psql`);
  app.write('/www/cgi-bin/visit', VISIT);
  app.write('/resolve.c', RESOLVE_C);
  runTool('musl-gcc', ['-static', '-o', app.at('/bin/resolve-musl'), app.at('/resolve.c')]);
  app.pack(layout, ['/bin/httpd', '-f', '-p', '8080', '-h', '/www']);

  for (const name of ['postgres', 'initdb', 'pg_isready', 'psql', 'pgbench', 'pg_amcheck'])
    postgres.addProgram(debian, `${PG}/bin/${name}`);
  for (const name of ['plpgsql', 'dict_snowball', 'amcheck']) postgres.copy(debian, `${PG}/lib/${name}.so`);
  postgres.copy(debian, '/usr/share/postgresql');
  postgres.copy('/', '/usr/share/zoneinfo/UTC');
  postgres.write('/bin/start', START_POSTGRES);
  postgres.write('/bin/start-with-password', START_WITH_PASSWORD);
  postgres.pack(layout, ['/bin/start'], 'postgres');
  const asOfficial = [
    '--config.user=root',
    '--clear=config.entrypoint',
    '--config.entrypoint=/bin/start-with-password',
  ];
  runTool('umoci', ['config', '--image', `${layout}:postgres`, '--tag', 'postgres-password', ...asOfficial]);

  for (const name of ['redis-check-rdb', 'redis-cli']) redis.addProgram(debian, `/usr/bin/${name}`);
  fs.renameSync(redis.at('/usr/bin/redis-check-rdb'), redis.at('/bin/redis-server'));
  fs.renameSync(redis.at('/usr/bin/redis-cli'), redis.at('/bin/redis-cli'));
  redis.pack(layout, []);

  const registry = new Root(dir, 'registry');
  registry.addProgram('/', '/usr/bin/docker-registry');
  fs.renameSync(registry.at('/usr/bin/docker-registry'), registry.at('/bin/registry'));
  registry.pack(layout, []);

  // Put Docker's client, without its engine, beside the layout.
  fs.cpSync(path.join(debian, 'usr/bin/docker'), path.join(dir, 'bin/docker'));
  fs.rmSync(debian, { recursive: true });
}

/** The files of an image, beginning with BusyBox. */
class Root {
  private readonly name: string;
  private readonly dir: string;

  constructor(parent: string, name: string) {
    this.name = name;
    this.dir = path.join(parent, name);
    this.copy('/', '/bin/busybox');
    for (const applet of runTool('/bin/busybox', ['--list']).trim().split('\n'))
      if (applet !== 'busybox') fs.symlinkSync('busybox', this.at(`/bin/${applet}`));
    const ids = Object.entries({ root: 0, app: 101, postgres: 102 });
    this.write('/etc/passwd', ids.map(([user, id]) => `${user}:x:${id}:${id}::/:/bin/sh\n`).join(''));
    this.write('/etc/group', ids.map(([user, id]) => `${user}:x:${id}:\n`).join(''));
    this.write('/tmp/.keep', '');
  }

  at(file: string): string {
    fs.mkdirSync(path.join(this.dir, path.dirname(file)), { recursive: true });
    return path.join(this.dir, file);
  }

  write(file: string, text: string): void {
    fs.writeFileSync(this.at(file), text, { mode: 0o755 });
  }

  copy(from: string, file: string): void {
    runTool('cp', ['-rLT', path.join(from, file), this.at(file)]);
  }

  addProgram(from: string, file: string): void {
    this.copy(from, file);
    for (const [library] of runTool('ldd', [this.at(file)]).matchAll(/\/\S+/g)) this.copy('/', library);
  }

  pack(layout: string, entrypoint: readonly string[], user = 'root'): void {
    const [image, layer] = [['--image', `${layout}:${this.name}`], `${this.dir}.tar`];
    runTool('chmod', ['-R', 'a+rX', this.dir]);
    fs.chmodSync(this.at('/tmp'), 0o1777);
    runTool('tar', ['-C', this.dir, '-cf', layer, '.']);
    runTool('umoci', ['new', ...image]);
    runTool('umoci', ['raw', 'add-layer', ...image, layer]);
    const words = entrypoint.map((word) => `--config.entrypoint=${word}`);
    runTool('umoci', ['config', ...image, ...words, `--config.user=${user}`, '--config.env=PATH=/bin']);
    for (const made of [this.dir, layer]) fs.rmSync(made, { recursive: true });
  }
}
