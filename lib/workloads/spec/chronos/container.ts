// Translates between a Chronos job's `container` and the keys of a spec.
import type { Problem } from '../../../base/documents/index.js';
import type { JobInput, JobSpec } from '../index.js';
import { readParameters, toParameters } from '../marathon/docker-parameters.js';
import { workloadFields } from '../workload.js';
import { refuse, type ChronosContainer, type ChronosJob } from './schema.js';

/** Returns the job's `fields` with the container's keys added. As with `docker run`, a parameter overrides a field. */
export function containerFields(
  fields: JobInput,
  job: ChronosJob,
  container: ChronosContainer,
  warnings: Problem[],
): JobInput {
  const { name = container.networkName, labels = [], portMappings = [] } = container.networkInfos[0] ?? {};
  if (container.network === 'USER' && name === undefined)
    refuse('container.network', 'USER needs networkInfos');
  if (labels.length > 0)
    warnings.push({
      path: ['container', 'networkInfos', 0, 'labels'],
      text: 'are kept, but not passed to the CNI plugin',
    });
  const network = name ?? container.network.toLowerCase();
  const { keys, env, mounts, entrypoint } = readParameters(
    container.parameters,
    network,
    ['container', 'parameters'],
    {
      refuse: (path, text) => refuse(path.join('.'), text),
      warn: (path, text) => void warnings.push({ path, text }),
    },
  );
  const { user, ...rest } = entrypoint === undefined ? fields : withEntrypoint(fields, job, entrypoint);
  return {
    ...rest,
    // If parameters name users or groups of the image, `user` becomes `imageUser`, since those exclude a user of the
    // host.
    ...(user !== undefined && ((keys['imageUser'] ?? keys['extraGroups']) ? { imageUser: user } : { user })),
    ...Object.fromEntries(Object.entries(keys).filter(([, value]) => value !== undefined)),
    image: container.image,
    pull: container.forcePullImage ? 'always' : 'missing',
    network,
    env: { ...fields.env, ...env },
    ports: portMappings.map(({ hostPort, containerPort, protocol = 'tcp' }, i) => ({
      name: `port${i}`,
      ...(hostPort > 0 && { hostPort }),
      ...(containerPort > 0 && { containerPort }),
      protocol: protocol.toLowerCase() as 'tcp' | 'udp',
    })),
    mounts: [
      ...container.volumes.map(({ hostPath, containerPath, mode }, i) => {
        if (hostPath === '') refuse(`container.volumes.${i}.hostPath`, 'is required');
        return { source: hostPath, path: containerPath, readOnly: mode === 'RO' };
      }),
      ...mounts.map(expandMount),
    ],
  };
}

function withEntrypoint(fields: JobInput, job: ChronosJob, entrypoint: string): JobInput {
  if (job.shell && job.command !== '')
    refuse('container.parameters', '"entrypoint" does not go with a shell command: set shell to false');
  const command = [entrypoint || [], job.command || [], job.arguments].flat();
  const result = { ...fields, command };
  delete result.args;
  return result;
}

/**
 * Expands a mount to its long form, which can be compared with a stored spec. An invalid mount is left for the schema
 * to report.
 */
function expandMount(short: string): NonNullable<JobInput['mounts']>[number] {
  return workloadFields.mounts.safeParse([short]).data?.[0] ?? short;
}

export function chronosContainer(spec: JobSpec, image: string): ChronosContainer {
  const { network, pull, mounts, ports } = spec;
  const isNamed = network !== 'host' && network !== 'bridge';
  const portMappings = ports.map(({ hostPort = 0, containerPort = 0, protocol }) => ({
    hostPort,
    containerPort,
    protocol,
  }));
  return {
    type: 'DOCKER',
    image,
    network: isNamed ? 'USER' : network.toUpperCase(),
    networkInfos: isNamed ? [{ name: network, labels: [], portMappings }] : [],
    volumes: mounts.map(({ source, path, readOnly }) => ({
      hostPath: source,
      containerPath: path,
      mode: readOnly ? 'RO' : 'RW',
    })),
    forcePullImage: pull === 'always',
    parameters: toParameters(spec),
  };
}
