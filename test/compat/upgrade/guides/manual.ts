// The plans for the pages of the previous release's manual.
import { HOST, IDLE, REASONS, SERVER, SOFTWARE, apply, idFrom, type Plan, type Step } from './plans.js';

const AGENT_TOKEN = String.raw`grep -o 'tepui_agent_\w*'`;
const EXAMPLES = 'ln -s "$(realpath bin)/../examples"';
const WRITER = 'command: "echo row > data/rows; exec sleep 3600"';
const RECEIVER = 'http://127.0.0.1:8080';
const RECEIVER_CODE = 'require("http").createServer((_, reply) => reply.end()).listen(8080, "127.0.0.1")';
const IN_DIRECTORY: Step = { replace: ['s3:https://s3.example.com/my-bucket/tepui', '$HOME/repository'] };
/** The previous release also refuses these commands in a script without the flag. */
const CONFIRMED: Step = { replace: [/$/, ' --yes'] };

/** By the page's name. */
export const PLANS: Readonly<Record<string, Plan>> = {
  README: {
    cluster: { agents: 1 },
    steps: {
      '^npm': HOST,
      smallest: { before: EXAMPLES, prints: /is deployed/ },
      '^curl': { prints: /"frameworks"/ },
      chaos: { leftOut: REASONS.long },
    },
  },
  tutorial: {
    steps: {
      '^npm': HOST,
      init: {
        before: 'cp 1.yaml web.yaml',
        replace: [/$/, ' --port-offset $OFFSET'],
        stays: true,
        prints: /The master runs/,
      },
      join: {
        replace: ['AGENT_TOKEN', `$(${AGENT_TOKEN} printed) --set listen.http=127.0.0.1:0`],
        stays: true,
        prints: /The agent runs/,
      },
      'tepui lb': { stays: true },
      '^curl': { until: 'curl -f http://127.0.0.1:8080/', prints: /^(?:Hello|Bonjour)\n$/ },
    },
  },
  'separate-processes': {
    cluster: { secure: true },
    steps: {
      'join-tokens': { replace: ['ID', idFrom('join-tokens', 'autoscaling')] },
      'init .*--no-start': { replace: ['host1.example.org', '127.0.0.1 --dir new'] },
      '--no-start': {
        before: `tepui join-tokens create agent | ${AGENT_TOKEN} > join-token`,
        replace: [/host1.example.org(.*)\/run\/(.*)/, '127.0.0.1$1$2 --dir new'],
      },
      '': { leftOut: REASONS.unchanged },
    },
  },
  'command-line': {
    cluster: { masters: 3, agents: 2, sample: true },
    steps: {
      events: { replace: ['186', '1'], stays: true, prints: /TASK_FINISHED/ },
      'kill nap': {
        before: 'tepui run --name nap -- sleep 600 > nap.out 2>&1 &',
        until: 'tepui tasks | grep nap-0 | grep -i running',
      },
      'schedulers submit': { before: 'echo hello > words.txt' },
      'schedulers download': { replace: [/$/, ' && grep -rx HELLO --include=upper.txt .'] },
      'zk ls': {
        before: "tepui zk create /app 'colour: blue'; tepui zk create /app/workers",
        prints: /workers/,
      },
    },
  },
  'coordinate-your-services': {
    cluster: {},
    steps: {
      '^export': { replace: [/,.*/, ''] },
      election: { before: EXAMPLES, stays: true, prints: /a leads/ },
      'watch-config': { stays: true, prints: /theme: default/ },
      'tepui lock': { prints: /^token \d+$/m },
      '^(?:grpcurl|EOF|\\{)': SOFTWARE,
    },
  },
  'run-services': {
    cluster: { agents: 1, secure: true },
    steps: {
      'apply -f files': { before: 'cp 1.yaml files.yaml', prints: /2 of 2/ },
      promote: {
        before:
          "(cat 1.yaml; echo 'mem: 256'; echo 'update: {strategy: canary}') | tepui apply -f - --detach",
        until: 'tepui services show files | grep -i promot',
      },
      'manager shop$': { before: 'mkdir deploy; cp 1.yaml deploy' },
      'stage=staging': {
        before: `echo '{name: "$(var.stage)/web", ${IDLE}}' > deploy/1.yaml`,
        prints: /staging\/web/,
      },
    },
  },
  'run-gangs': {
    cluster: { agents: 1 },
    steps: { 'train|mpi|ray|dask': SOFTWARE, 'upload|logs': { prints: /I am 1 of 2/ } },
  },
  secrets: { cluster: { secure: true }, steps: {} },
  'secure-a-cluster': {
    cluster: { secure: true },
    steps: {
      'compose.yaml': HOST,
      'team-a.yaml': { before: 'cp 1.yaml team-a.yaml' },
      'remove ID': { replace: ['ID', idFrom('tokens', 'olga')] },
      'import-mesos': {
        before: `echo '{"register_frameworks": [{"principals": {"values": ["ann"]}, "roles": {"values": ["a"]}}]}' > acls.json`,
        replace: ['/etc/mesos/', ''],
      },
    },
  },
  'share-a-cluster': {
    cluster: { agents: 2 },
    steps: { '&$': { stays: true, prints: /running/i } },
  },
  'debug-a-task': {
    cluster: { agents: 1, secure: true },
    steps: {
      'grep error': { replace: ['error', 'up'], prints: /up/ },
      '--previous': {
        before: `${apply(...['api', 'shop/web'].map((name) => `name: ${name}, ${SERVER}, ports: [http]`))}; tepui services restart api`,
        prints: /up/,
      },
      'api -f': { stays: true, prints: /up/ },
      'shop/': { prints: /up/ },
      a931284c: { replace: ['api.a931284c', '$(tepui exec api -- printenv TEPUI_TASK_ID)'] },
      '-- env': { prints: /^PORT_HTTP=/m },
      'exec -t': { leftOut: REASONS.terminal },
      'port-forward': { stays: true, meanwhile: 'curl -f http://127.0.0.1:8080/' },
    },
  },
  'find-services': {
    cluster: { agents: 1 },
    steps: {
      SRV: { prints: /\.tepui\.$/m },
      '^dig': { prints: /^127\.0\.0\.1$/m },
      '--https-port': HOST,
      'tepui lb': { before: 'tepui apply -f 1.yaml', stays: true },
      '^curl': {
        until: "curl -fH 'Host: shop.example.com' http://127.0.0.1:8080/",
        prints: /Directory listing/,
      },
      'site.pem': {
        before:
          'openssl req -x509 -newkey ed25519 -nodes -subj /CN=shop.example.com -keyout key.pem -out fullchain.pem',
      },
    },
  },
  'monitor-a-cluster': {
    cluster: { masters: 3, agents: 1, secure: true },
    steps: { '^prometheus': SOFTWARE },
  },
  zookeeper: {
    steps: {
      'zkCli|zk diff|export zookeeper': SOFTWARE,
      'config import': {
        before: String.raw`printf 'dataDir=zookeeper\nclientPort=2181\n' > zoo.cfg`,
        replace: [/\/etc\/zookeeper\/conf|\/var\/lib/g, '$HOME'],
      },
      'import zookeeper': {
        before: 'mkdir -p zookeeper/version-2; cp zookeeper.log zookeeper/version-2/log.1',
        replace: ['/var/lib/', ''],
      },
    },
  },
  'data-services': { steps: { 'catalog$|show': { prints: /kafka/i }, '': SOFTWARE } },
  notifications: {
    cluster: { agents: 1, secure: true },
    steps: {
      '--slack': {
        before: `echo ${RECEIVER}/hook | tee slack-url ping-url; echo tk_sesame > ntfy-token; ${apply(`name: receiver, command: exec node server.cjs, files: [{path: server.cjs, content: ${JSON.stringify(RECEIVER_CODE)}}]`)}`,
        until: `curl -f ${RECEIVER}`,
        prints: /accepted a test/,
      },
      '--smtp': SOFTWARE,
      '': { replace: [/https:\/\/\w+\.example\.com/, RECEIVER], prints: /accepted a test/ },
    },
  },
  backups: {
    cluster: { agents: 1, secure: true },
    steps: {
      AWS_: { replace: [/…/g, 'unused'] },
      '--repository': {
        ...IN_DIRECTORY,
        before: `mkdir repository; ${apply(...['db', 'shop/db'].map((name) => `name: ${name}, ${WRITER}, volumes: [{path: data, size: 10M}]`))}`,
      },
      'backups$|backups list': { prints: /shop\/db/ },
      RESTIC_REPOSITORY: IN_DIRECTORY,
      'restic snapshots': { before: 'tepui backups run db', prints: / db:0\/data/ },
      'restic restore': { replace: [/$/, '; grep -rx row restored'] },
    },
  },
  restore: {
    cluster: { agents: 1, secure: true },
    steps: {
      '(?:show|recover) postgres': SOFTWARE,
      'restore shop/db$': {
        ...CONFIRMED,
        before: [
          apply(
            `name: shop/db, ${WRITER}, volumes: [{path: data, size: 10M, backup: {dump: cat data/rows}}]`,
          ),
          'mkdir repository; (umask 077; openssl rand -hex 24 > password)',
          'tepui backups configure --repository $HOME/repository --password @password',
          'tepui backups run shop',
        ].join('; '),
      },
      '--backup': { replace: ['3fa81c07', `${idFrom('backups list shop/db', ' consistent')} --yes`] },
      '--at': { replace: [/2030\S+/, '$(date -u +%FT%TZ) --yes'] },
      '--online': CONFIRMED,
      '--as': { prints: /staging\/db/ },
      psql: { until: 'tepui exec shop/db -- true', replace: ['psql -U postgres', 'cat'], prints: /^row$/m },
    },
  },
  doctor: {
    cluster: { agents: 1 },
    steps: {
      doctor: { exitCode: 1, prints: /no-auth/ },
    },
  },
  keys: {
    cluster: { secure: true },
    steps: {
      // The command exits with 1 for any finding, and some findings depend on the host that runs the test.
      doctor: { replace: [/$/, ' || test $? = 1'], prints: /keys export/ },
      'rotate ca': {
        before: `tepui context add prod --masters $TEPUI_MASTERS --ca $TEPUI_TLS_CA --token $TEPUI_TOKEN; echo ${idFrom('keys', ' ca ')} > old`,
      },
      'rotate secrets': {
        before: `echo sesame | tepui secrets set db; echo ${idFrom('keys', ' secrets ')} > old`,
      },
      'keys remove': { replace: ['OLD_ID', '$(cat old)'] },
      'keys (ex|im)port': { replace: [/$/, ' --config dev/m1/config.yaml'] },
      init: {
        // The page has rotated the keys since its export.
        before:
          'rm keys.json; tepui keys export keys.json --config dev/m1/config.yaml; tepui snapshot save monday.snapshot',
        stopsCluster: true,
        replace: ['new1.example.org', '127.0.0.1 --dir new --port-offset $OFFSET'],
      },
      '^mv': { replace: ['/var/lib/tepui', 'new'] },
      '--config': { replace: ['/etc/tepui', 'new'], stays: true, meanwhile: 'tepui secrets | grep db' },
    },
  },
  maintenance: { cluster: { agents: 1 }, steps: { 'reboot|leave': HOST } },
  membership: {
    cluster: { masters: 3, secure: true },
    steps: { 'master --|replace': HOST },
  },
  volumes: {
    cluster: { agents: 2, secure: true },
    steps: {
      export: {
        before: `tepui agents deactivate a2; ${apply(`name: db, ${WRITER}, volumes: [{path: data, size: 10M}, {path: wal, size: 10M}]`)}; tepui agents reactivate a2`,
      },
      import: CONFIRMED,
      '^tar': { before: 'mkdir -p data' },
      '--cancel': { before: 'kill -STOP $(cat dev/a1/pid); tepui volumes move db:0 --to a1 --detach' },
      drain: { before: 'kill -CONT $(cat dev/a1/pid)' },
      restore: {
        before: 'until tepui exec db -- touch data/old wal/old; do :; done; tepui volumes replace db:0 --yes',
        until: 'tepui exec db -- test ! -e data/old',
        prints: /Restored:/,
      },
      purge: { prints: /Purged:/ },
      orphans: { before: 'tepui agents remove a2 --yes', until: 'tepui volumes orphans | grep db' },
    },
  },
};

/** The reason for each page that has commands and no plan. */
export const LEFT_OUT: Readonly<Record<string, string>> = {
  compose: REASONS.software,
  containers: REASONS.software,
  history: REASONS.software,
  'move-from-docker': REASONS.software,
  'move-from-mesos': REASONS.software,
  spark: REASONS.software,
  copies: REASONS.host,
  firewall: REASONS.host,
  https: REASONS.host,
  install: REASONS.host,
  network: REASONS.host,
  rebuild: REASONS.host,
  'three-hosts': REASONS.host,
  upgrade: REASONS.host,
  'own-ca': REASONS.unchanged,
  'run-a-pipeline': REASONS.unchanged,
  'write-a-framework': REASONS.unchanged,
  chaos: REASONS.long,
  incidents: REASONS.damage,
};

/** What the tests must find, so that they overlook nothing. */
export const EXPECTED = {
  calls: 254,
  mentions: 318,
  blocks: { spec: 22, Compose: 8, policy: 7, master: 6, agent: 2, chaos: 1, 'Prometheus, not checked': 1 },
  fates: {
    run: 157,
    [REASONS.unchanged]: 39,
    [REASONS.software]: 79,
    [REASONS.host]: 55,
    [REASONS.long]: 7,
    [REASONS.terminal]: 1,
    [REASONS.damage]: 2,
  },
};
