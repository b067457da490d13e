/** The flags of `tepui master` and `tepui agent`, each with its variable. */
export const SHARED_FLAGS: readonly (readonly [flag: string, variable: string, text: string])[] = [
  ['--config <file>', 'TEPUI_CONFIG', 'the configuration file (YAML); flags and variables override it'],
  ['--id <id>', 'TEPUI_ID', 'the name of this master or agent'],
  ['--data-dir <dir>', 'TEPUI_DATA_DIR', 'the data directory'],
  ['--log-level <level>', 'TEPUI_LOG_LEVEL', 'debug, info, warn or error'],
  ['--tls-cert <file>', 'TEPUI_TLS_CERT', 'the certificate of this process (PEM)'],
  ['--tls-key <file>', 'TEPUI_TLS_KEY', 'the private key of that certificate (PEM)'],
  ['--tls-ca <file>', 'TEPUI_TLS_CA', 'the CA certificate to verify other processes with (PEM)'],
];

export const MASTER_FLAGS: typeof SHARED_FLAGS = [
  [
    '--listen-grpc <address>',
    'TEPUI_LISTEN_GRPC',
    'the address to listen on for gRPC (default: 127.0.0.1:5060)',
  ],
  [
    '--listen-peer <address>',
    'TEPUI_LISTEN_PEER',
    'the address to listen on for other masters (default: 127.0.0.1:5070)',
  ],
  [
    '--listen-zookeeper <address>',
    'TEPUI_LISTEN_ZOOKEEPER',
    'the address to listen on for ZooKeeper clients, or off (default: 127.0.0.1:2181)',
  ],
  [
    '--listen-http <address>',
    'TEPUI_LISTEN_HTTP',
    'the address to listen on for HTTP, or off (default: 127.0.0.1:5050)',
  ],
  [
    '--advertise-grpc <address>',
    'TEPUI_ADVERTISE_GRPC',
    'the address at which gRPC clients reach this master',
  ],
  ['--advertise-peer <address>', 'TEPUI_ADVERTISE_PEER', 'the address at which other masters reach this one'],
  [
    '--advertise-zookeeper <address>',
    'TEPUI_ADVERTISE_ZOOKEEPER',
    'the address at which ZooKeeper clients reach this master',
  ],
  [
    '--advertise-http <address>',
    'TEPUI_ADVERTISE_HTTP',
    'the address at which HTTP clients reach this master',
  ],
  ['--join <token>', 'TEPUI_JOIN', 'join an existing cluster with a token from `tepui members add`'],
  ['--masters <addresses>', 'TEPUI_JOIN_MASTERS', 'with --join: peer addresses of masters of that cluster'],
  [
    '--insecure [true|false]',
    'TEPUI_INSECURE',
    'allow listeners without TLS on addresses other than loopback',
  ],
  [
    '--open-listeners <names>',
    'TEPUI_OPEN_LISTENERS',
    'the listeners that serve everybody without credentials, such as grpc,zookeeper',
  ],
];

export const AGENT_FLAGS: typeof SHARED_FLAGS = [
  ['--masters <addresses>', 'TEPUI_MASTERS', 'gRPC addresses of masters, separated by commas'],
  [
    '--listen-http <address>',
    'TEPUI_AGENT_LISTEN_HTTP',
    'address of the HTTP listener for executors, or off (default: 127.0.0.1:5051, or a free port if that is taken)',
  ],
  ['--hostname <name>', 'TEPUI_HOSTNAME', "the host name in this agent's offers"],
  [
    '--resources <list>',
    'TEPUI_RESOURCES',
    "what to offer, in Mesos's syntax: 'cpus:4;mem:8192;ports:[31000-32000];gpus:2'",
  ],
  [
    '--attributes <list>',
    'TEPUI_ATTRIBUTES',
    "labels for placing tasks, in Mesos's syntax: 'rack:r1;level:2'",
  ],
];
