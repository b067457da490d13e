/** The keys that services and jobs have in common. */
import { z } from 'zod';
import { MOST_PORTS } from '../../base/primitives/index.js';
import { containerPathFault } from '../../base/resources/index.js';
import { roleFault } from '../../base/resources/index.js';
import { api, checkApi } from './api.js';
import { bundle } from './bundle.js';
import { processFields, type ContainerSpec } from './container.js';
import { checkDockerOptions } from './docker-options.js';
import { labels, line, text } from './fields.js';
import { lookups } from './lookups.js';
import { checkNetworkOptions, networkFields } from './network-options.js';
import { placement } from './placement.js';
import { sharedVolumes } from './shared-volumes.js';
import { MOST_ACME_HOSTS, acmeHostNames, port } from './ports.js';
import { checkRoutes } from './route-checks.js';
import { templateFault } from './templates.js';
import { upload } from './upload.js';

export const workloadFields = {
  description: text.optional().describe('Free text for people.'),
  role: line
    .superRefine((role, context) => {
      const message = roleFault(role);
      if (message !== null) context.addIssue({ code: 'custom', message });
    })
    .optional()
    .describe(
      'The role whose quota and reservations it uses. Default: `*`, or `services` for a stateful service and with `sharedVolumes`.',
    ),
  labels: labels.default({}).describe('Labels, which its tasks carry too.'),
  annotations: labels
    .default({})
    .describe('Notes for tools. Tasks do not see them, and a change restarts nothing.'),
  ...processFields,
  upload,
  bundle,
  api,
  sharedVolumes,
  lookups: lookups
    .optional()
    .describe(
      'Services whose endpoints templates see: a name for `lookups.NAME`, then `SERVICE`, `SERVICE:PORT` or `{service, port, optional}`.',
    ),
  ports: z
    .array(port)
    .max(MOST_PORTS)
    .refine(
      (ports) => acmeHostNames(ports).length <= MOST_ACME_HOSTS,
      `may have at most ${MOST_ACME_HOSTS} host names with lb.acme`,
    )
    .default([])
    .describe('Named ports. A name alone asks for any free port.'),
  portVariables: z
    .boolean()
    .default(true)
    .describe('With `false`, `$HOST`, `$PORT` and the other variables of ports are not set.'),
  network: line
    .optional()
    .describe(
      '`host`, `cluster`, `bridge`, `none`, or the name of a CNI network. Default: `bridge` if a port has a `containerPort`, otherwise `host`. With an image, `host` becomes `bridge` for a limited caller without `network.host`.',
    ),
  ...networkFields,
  ...placement,
};

type Workload = z.output<z.ZodObject<typeof workloadFields>>;
type Path = readonly (string | number)[];
export type Refuse = (path: Path, message: string) => void;

export function issueReporter(context: z.RefinementCtx): Refuse {
  return (path, message) => context.addIssue({ code: 'custom', path: [...path], message });
}

/** Refuses each value that appeared earlier in the list. */
export function refuseRepeats(
  values: readonly unknown[],
  pathOf: (index: number) => Path,
  refuse: Refuse,
): void {
  for (const [index, value] of values.entries()) {
    if (value !== undefined && values.indexOf(value) < index)
      refuse(pathOf(index), `${JSON.stringify(value)} appears twice`);
  }
}

function workingDirFault({ workingDir, image }: Pick<ContainerSpec, 'workingDir' | 'image'>): string | null {
  if (workingDir === undefined) return null;
  const parts = workingDir.split('/').filter((part) => part !== '' && part !== '.');
  const isAbsolute = workingDir.startsWith('/');
  if (parts.includes('..')) return 'must not contain ..';
  if (/^[~$]/.test(workingDir))
    return 'is not read by a shell, so ~ and $NAME are not replaced. A relative path is in the sandbox';
  // Through these paths, the container would reach the container runtime's own open files.
  if (isAbsolute && (parts[0] === 'proc' || (parts[0] === 'dev' && parts[1] === 'fd')))
    return 'must not be in /proc or /dev/fd';
  return image !== undefined && !isAbsolute
    ? 'must be an absolute path with an image, such as /app. The sandbox is at /mnt/mesos/sandbox'
    : null;
}

export function checkProcess(one: Omit<ContainerSpec, 'name'>, at: Path, refuse: Refuse): void {
  if (one.command === undefined && one.image === undefined) refuse(at, 'needs a command or an image');
  if (one.args !== undefined && (one.image === undefined || one.command !== undefined))
    refuse(
      [...at, 'args'],
      "are for an image's entrypoint. With a command, write `command: [program, argument]`",
    );
  if (one.privileged && one.image === undefined) refuse([...at, 'privileged'], 'needs an image');
  const directoryFault = workingDirFault(one);
  if (directoryFault !== null) refuse([...at, 'workingDir'], directoryFault);
  for (const name of ['cpus', 'mem'] as const) {
    const limit = one.limits[name];
    if (typeof limit === 'number' && limit < one[name])
      refuse([...at, 'limits', name], `must be at least the ${one[name]} that ${name} sets aside`);
  }
  for (const name of Object.keys(one.secrets)) {
    if (Object.hasOwn(one.env, name)) refuse([...at, 'secrets', name], 'is also set in env: remove one');
  }
  for (const [name, template] of Object.entries(one.envTemplates ?? {})) {
    const rival = (['env', 'secrets'] as const).find((key) => Object.hasOwn(one[key], name));
    const fault = rival ? `is also set in ${rival}: remove one` : templateFault(template, 'move it to env');
    if (fault !== null) refuse([...at, 'envTemplates', name], fault);
  }
  for (const path of Object.keys(one.secretFiles ?? {})) {
    if (containerPathFault(one.image === undefined ? path : path.replace(/^\/+/, '')) !== null)
      refuse([...at, 'secretFiles', path], 'must be a path in the sandbox, or with an image an absolute one');
  }
  const mounted = new Set([
    ...one.mounts.map(({ path }) => path),
    ...one.tmpfs.map((text) => text.split(':')[0]),
  ]);
  for (const [i, { path }] of one.networkShares.entries()) {
    if (mounted.has(path))
      refuse([...at, 'networkShares', i, 'path'], `${path} is mounted twice: remove one`);
    mounted.add(path);
  }
  for (const [i, file] of one.files.entries()) {
    const fault = file.template ? templateFault(file.content) : null;
    if (fault !== null) refuse([...at, 'files', i, 'content'], fault);
  }
  refuseRepeats(
    one.files.map(({ path }) => path),
    (i) => [...at, 'files', i, 'path'],
    refuse,
  );
}

/** Checks the keys that services and jobs share, and returns the spec's network or its default. */
export function checkWorkload(
  spec: Workload & { sidecars?: ContainerSpec[]; shared?: boolean },
  refuse: Refuse,
): string {
  if (spec.shared !== true) checkProcess(spec, [], refuse);
  for (const key of ['from', 'path'] as const)
    refuseRepeats(
      spec.sharedVolumes.map((one) => one[key]),
      (i) => ['sharedVolumes', i, key],
      refuse,
    );
  const { ports } = spec;
  const network = spec.network ?? (ports.some((one) => one.containerPort !== undefined) ? 'bridge' : 'host');
  refuseRepeats(
    ports.map(({ name }) => name),
    (i) => ['ports', i, 'name'],
    refuse,
  );
  refuseRepeats(
    ports.map(({ hostPort, protocol }) => hostPort && `${hostPort}/${protocol}`),
    (i) => ['ports', i, 'hostPort'],
    refuse,
  );
  for (const [i, one] of ports.entries()) {
    if (network === 'host' && one.containerPort !== undefined)
      refuse(['ports', i, 'containerPort'], 'needs a network other than host');
    if (one.lb?.ipv4Only === true && one.lb.mode !== 'tcp')
      refuse(['ports', i, 'lb', 'ipv4Only'], 'needs mode tcp');
    if (one.lb?.clientAddress === true && (one.lb.mode !== 'tcp' || network !== 'cluster'))
      refuse(['ports', i, 'lb', 'clientAddress'], 'needs mode tcp and `network: cluster`');
    if (one.protocol === 'udp' && one.lb !== undefined) refuse(['ports', i, 'lb'], 'needs protocol tcp');
  }
  checkRoutes(ports, refuse);
  checkNetworkOptions(spec, network, refuse);
  checkApi(spec, network, refuse);
  checkDockerOptions(spec, network, [], refuse);
  for (const [i, one] of (spec.sidecars ?? []).entries())
    checkDockerOptions(one, network, ['sidecars', i], refuse);
  if (network === 'none' && ports.length > 0) refuse(['ports'], 'need a network other than none');
  return network;
}
