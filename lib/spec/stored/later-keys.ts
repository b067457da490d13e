/** The keys that specs have gained since command level 12. `../DESIGN.md` says how to add one. */
export interface LaterKey {
  readonly kind: 'service' | 'job';
  /** Keys from the top of the spec. `*` stands for each item of a list. */
  readonly path: readonly string[];
  /** What a spec without the key means, as in the schema. It never changes. Absent for an optional key. */
  readonly default?: unknown;
  /** The command level of the first release that knows the key. */
  readonly level: number;
}

/** A key of containers, which services, their sidecars and jobs have. */
function ofContainers(path: readonly string[], rest: Omit<LaterKey, 'kind' | 'path'>): LaterKey[] {
  return [
    { kind: 'service', path, ...rest },
    { kind: 'service', path: ['sidecars', '*', ...path], ...rest },
    { kind: 'job', path, ...rest },
  ];
}

/** Append only. A section comes before its keys. */
export const LATER_KEYS: readonly LaterKey[] = [
  { kind: 'service', path: ['update', 'minHealthyCount'], default: 'auto', level: 13 },
  { kind: 'service', path: ['update', 'maxSurgeCount'], default: 'auto', level: 13 },
  { kind: 'service', path: ['update', 'watchFor'], default: 60, level: 13 },
  { kind: 'job', path: ['volumesFrom'], level: 13 },
  { kind: 'job', path: ['volumesFrom', 'service'], level: 13 },
  { kind: 'job', path: ['volumesFrom', 'ordinal'], level: 13 },
  { kind: 'service', path: ['workingDir'], level: 13 },
  { kind: 'service', path: ['sidecars', '*', 'workingDir'], level: 13 },
  { kind: 'job', path: ['workingDir'], level: 13 },
  { kind: 'service', path: ['envFile'], level: 13 },
  { kind: 'service', path: ['sidecars', '*', 'envFile'], level: 13 },
  { kind: 'job', path: ['envFile'], level: 13 },
  { kind: 'service', path: ['envTemplates'], level: 13 },
  { kind: 'service', path: ['sidecars', '*', 'envTemplates'], level: 13 },
  { kind: 'job', path: ['envTemplates'], level: 13 },
  { kind: 'service', path: ['lookups'], level: 13 },
  { kind: 'job', path: ['lookups'], level: 13 },
  { kind: 'service', path: ['onChange'], level: 13 },
  { kind: 'service', path: ['onChange', 'lookups'], default: 'restart', level: 13 },
  { kind: 'service', path: ['onChange', 'secrets'], default: 'ignore', level: 13 },
  { kind: 'service', path: ['onChange', 'signal'], default: 'SIGHUP', level: 13 },
  { kind: 'service', path: ['onChange', 'delay'], default: 5, level: 13 },
  { kind: 'service', path: ['ports', '*', 'lb', 'certificate'], level: 13 },
  { kind: 'service', path: ['ports', '*', 'lb', 'allowHttp'], level: 13 },
  { kind: 'job', path: ['ports', '*', 'lb', 'certificate'], level: 13 },
  { kind: 'job', path: ['ports', '*', 'lb', 'allowHttp'], level: 13 },
  { kind: 'service', path: ['aliases'], level: 13 },
  { kind: 'service', path: ['allowFrom'], level: 13 },
  { kind: 'service', path: ['allowFrom', 'roles'], level: 13 },
  { kind: 'service', path: ['allowFrom', 'anyRole'], level: 13 },
  { kind: 'service', path: ['allowFrom', 'services'], level: 13 },
  ...ofContainers(['stopSignal'], { level: 13 }),
  ...ofContainers(['init'], { default: false, level: 13 }),
  ...ofContainers(['hostname'], { level: 13 }),
  ...ofContainers(['extraHosts'], { default: [], level: 13 }),
  ...ofContainers(['tmpfs'], { default: [], level: 13 }),
  ...ofContainers(['shmSize'], { level: 13 }),
  ...ofContainers(['readOnlyRoot'], { default: false, level: 13 }),
  ...ofContainers(['ulimits'], { default: {}, level: 13 }),
  ...ofContainers(['sysctls'], { default: {}, level: 13 }),
  ...ofContainers(['mounts', '*', 'noCopy'], { default: false, level: 13 }),
  { kind: 'service', path: ['shared'], default: false, level: 13 },
  { kind: 'service', path: ['volumes', '*', 'unlimited'], default: false, level: 13 },
  ...(['service', 'job'] as const).flatMap((kind) => [
    { kind, path: ['sharedVolumes'], default: [], level: 13 },
    { kind, path: ['sharedVolumes', '*', 'from'], level: 13 },
    { kind, path: ['sharedVolumes', '*', 'path'], level: 13 },
    { kind, path: ['sharedVolumes', '*', 'readOnly'], default: false, level: 13 },
    { kind, path: ['bundle'], level: 13 },
    { kind, path: ['bundle', 'sha256'], level: 13 },
    { kind, path: ['bundle', 'data'], level: 13 },
  ]),
  { kind: 'service', path: ['ports', '*', 'lb', 'address'], level: 13 },
  { kind: 'job', path: ['ports', '*', 'lb', 'address'], level: 13 },
  ...ofContainers(['imageUser'], { level: 13 }),
  ...ofContainers(['extraGroups'], { default: [], level: 13 }),
  ...ofContainers(['capAdd'], { default: [], level: 13 }),
  ...ofContainers(['capDrop'], { default: [], level: 13 }),
  { kind: 'service', path: ['portVariables'], default: true, level: 13 },
  { kind: 'job', path: ['portVariables'], default: true, level: 13 },
  { kind: 'service', path: ['allowFrom', 'networks'], level: 13 },
  { kind: 'service', path: ['imageCheck'], level: 13 },
  { kind: 'service', path: ['imageCheck', 'command'], level: 13 },
  { kind: 'service', path: ['imageCheck', 'interval'], level: 13 },
  { kind: 'service', path: ['imageCheck', 'timeout'], level: 13 },
  { kind: 'service', path: ['imageCheck', 'grace'], level: 13 },
  { kind: 'service', path: ['imageCheck', 'failures'], level: 13 },
  { kind: 'job', path: ['dependsOn'], level: 13 },
  { kind: 'job', path: ['oncePerApply'], default: false, level: 13 },
  { kind: 'job', path: ['startChildrenOnFailure'], default: false, level: 13 },
  { kind: 'service', path: ['health', 'portNumber'], level: 13 },
  { kind: 'service', path: ['sidecars', '*', 'health', 'portNumber'], level: 13 },
  { kind: 'service', path: ['extraHealth'], default: [], level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'type'], level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'path'], level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'port'], level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'command'], level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'delay'], default: 0, level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'interval'], default: 2, level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'timeout'], default: 5, level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'portNumber'], level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'grace'], default: 60, level: 13 },
  { kind: 'service', path: ['extraHealth', '*', 'failures'], default: 3, level: 13 },
];
