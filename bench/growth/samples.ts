// Items for the lists and maps that do not take any word, or where other items cost more.

/** The `item`th of a list or map, in the `spec`th spec. */
export interface Place {
  readonly item: number;
  readonly spec: number;
}

export interface Sample {
  /** Default: a word that is the same in every spec. */
  readonly value?: (place: Place) => unknown;
  /** For a map. The default is the same. */
  readonly key?: (place: Place) => string;
  /** Other keys that the spec then needs. */
  readonly beside?: object;
  /** For a nested list: the keys of the spec, or of the outer list's item, around the filled list. */
  readonly around?: (filled: unknown, outer: Place) => object;
  /** A map next to this one that must have the same keys. */
  readonly twin?: string;
  /** A spec that must exist for the item, as its differences from a plain one. */
  readonly target?: (place: Place) => object;
}

/** Specs with negative numbers are stored before a measurement. */
export function specName(spec: number): string {
  return `s${spec}`;
}

export function word({ item }: Place): string {
  return `w${item}`;
}

/** Each spec refers to those just before it, which makes long chains of diamonds. */
function earlier({ item, spec }: Place): string {
  return specName(spec - 1 - item);
}

function unique({ item, spec }: Place): string {
  return `${spec}x${item.toString(36)}`;
}

function onRoute(keys: (filled: unknown) => object): NonNullable<Sample['around']> {
  return (filled, port) => ({ lb: { hosts: [`${unique(port)}.test`], ...keys(filled) } });
}

const REFERENCE: Sample = { value: earlier, target: (place) => ({ name: earlier(place) }) };
const CAPABILITY: Sample = { value: () => 'CHOWN' };
const ADDRESS: Sample = { value: ({ item }) => `10.0.0.${item % 256}` };
const ULIMITS =
  'as core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack'.split(
    ' ',
  );

const SAMPLES: Readonly<Record<string, Sample>> = {
  resources: { value: () => 1 },
  envTemplates: { value: () => '{{ 1 }}' },
  uris: { value: (place) => `http://a.test/${word(place)}` },
  files: { value: (place) => ({ path: word(place), content: 'a' }) },
  mounts: { value: (place) => ({ source: '/srv', path: `/${word(place)}` }) },
  capabilities: CAPABILITY,
  capAdd: CAPABILITY,
  capDrop: CAPABILITY,
  extraHosts: { value: (place) => `${word(place)}=192.0.2.1` },
  tmpfs: { value: (place) => `/${word(place)}` },
  networkShares: { value: (place) => ({ type: 'nfs', source: 'nas:/', path: `/${word(place)}` }) },
  devices: { value: (place) => `/dev/${word(place)}` },
  ulimits: { key: (place) => ULIMITS[place.item] ?? word(place), value: () => 1 },
  sysctls: { key: (place) => `net.ipv4.${word(place)}` },
  secretPermissions: { value: () => '1:1:0400', twin: 'secretFiles' },
  'api.policies': { around: (policies) => ({ api: { principal: 'p', policies } }) },
  'job:dnsSearch': { beside: { network: 'cluster' } },
  'job:dnsOptions': { beside: { network: 'cluster' } },
  sharedVolumes: {
    value: (place) => ({ from: word(place), path: unique(place) }),
    target: (place) => ({
      name: word(place),
      shared: true,
      image: undefined,
      network: 'host',
      ports: [],
      volumes: [{ path: 'data', size: 1 }],
    }),
  },
  lookups: REFERENCE,
  dependsOn: REFERENCE,
  dependsOnStart: {
    value: () => specName(-1),
    target: (place) => ({ kind: 'service', manual: undefined, name: earlier(place) }),
    beside: { dependsOn: [specName(-1)] },
  },
  'job:dependsOn': { ...REFERENCE, value: (place) => `job:${earlier(place)}` },
  'job:parents': { ...REFERENCE, beside: { manual: false } },
  ports: { value: (place) => ({ name: word(place), lb: { hosts: ['a.test'], path: `/${unique(place)}` } }) },
  'ports.*.lb.hosts': { value: unique },
  'ports.*.lb.allow': { ...ADDRESS, around: onRoute((allow) => ({ allow })) },
  'ports.*.lb.redirectFrom': { value: unique, around: onRoute((redirectFrom) => ({ redirectFrom })) },
  'ports.*.lb.routes': {
    value: (place) => ({ path: `/${word(place)}` }),
    around: onRoute((routes) => ({ routes })),
  },
  'ports.*.lb.routes.*.hosts': { value: unique, around: onRoute((hosts) => ({ routes: [{ hosts }] })) },
  'ports.*.lb.routes.*.allow': {
    ...ADDRESS,
    around: onRoute((allow) => ({ routes: [{ path: '/a', allow }] })),
  },
  'ports.*.lb.routes.*.headers': { around: onRoute((headers) => ({ routes: [{ path: '/a', headers }] })) },
  constraints: { value: (place) => `${word(place)} LIKE a.*` },
  affinity: { ...REFERENCE, value: (place) => ({ service: earlier(place) }) },
  aliases: { value: unique },
  subsets: {
    value: (place) => ({ name: word(place), port: 'http', path: '/' }),
    beside: { ports: [{ name: 'http', containerPort: 80 }] },
  },
  'allowFrom.services': REFERENCE,
  'ready.statuses': { value: ({ item }) => 200 + (item % 100) },
  extraHealth: { value: () => ({ command: 'true' }), beside: { health: { command: 'true' } } },
  sidecars: { value: (place) => ({ name: word(place), image: 'app:1' }) },
  volumes: { value: (place) => ({ path: word(place), size: 1 }) },
};

/** By `collectionName`. A sidecar has the samples of the main container. */
export function sampleFor(name: string): Sample {
  return SAMPLES[name] ?? SAMPLES[name.replace(/^job:|^sidecars\.\*\./, '')] ?? {};
}
