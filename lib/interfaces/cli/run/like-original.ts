/** Finds the service or job that `tepui run --like` copies. */
import { TepuiError } from '../../../base/primitives/index.js';
import type { JobStatus, Operator, Service } from '../../../client/index.js';
import {
  KEEPS_IMAGE_VOLUMES,
  networksOpenTo,
  type ServiceInput,
  type Spec,
} from '../../../workloads/spec/index.js';
import { authService } from '../../../protocol/wire/index.js';

export interface OriginalWorkload {
  readonly spec: Spec;
  /** Keys of the copy that do not follow from the spec. */
  readonly keys: Partial<ServiceInput>;
  readonly restrictedLike?: string | undefined;
}

export async function findOriginal(operator: Operator, name: string): Promise<OriginalWorkload> {
  try {
    return fromService(await operator.services.get(name));
  } catch (error) {
    if (!(error instanceof TepuiError) || error.code !== 'UNKNOWN_SERVICE') throw error;
    return fromJob(operator, await operator.jobs.get(name).catch(() => Promise.reject(error)));
  }
}

function fromService({
  name,
  spec,
  pinnedImages,
  instances,
  lastFailure,
  restrictedAuthor,
}: Service): OriginalWorkload {
  if (spec === null || (spec.volumes.length > 0 && !(KEEPS_IMAGE_VOLUMES in spec.annotations)))
    throw new TepuiError(
      'USAGE',
      `${name} has volumes that only its own instances can write to; use \`tepui exec\`, or a job with volumesFrom`,
    );
  const host = (instances[0] ?? lastFailure)?.host;
  const needsHost = host && spec.mounts.some(({ source }) => source.startsWith('/'));
  // As with `docker compose run`, the copy finds the image's own files where each Compose replica has its volume.
  const mounts = spec.mounts.filter(({ source }) => !spec.volumes.some(({ path }) => path === source));
  return {
    spec: { ...spec, volumes: [], mounts },
    keys: {
      image: pinnedImages.find((one) => one.startsWith(`${spec.image}@`)) ?? spec.image,
      ...(needsHost && { constraints: [{ field: 'hostname', operator: 'IS', value: host }] }),
    },
    restrictedLike: restrictedAuthor === undefined ? undefined : name,
  };
}

async function fromJob(
  operator: Operator,
  { name, spec, restrictedAuthor }: JobStatus,
): Promise<OriginalWorkload> {
  const refusal = (why: string): TepuiError =>
    new TepuiError('USAGE', `${why}; \`tepui jobs run ${name}\` repeats the job's own command`);
  if (!spec || (spec.gang ?? spec.volumesFrom ?? spec.upload) !== undefined)
    throw refusal('--like cannot copy a job that has gang, volumesFrom or upload');
  // Another caller's copy would run the author's image without the author's restrictions.
  const { principal } = await operator.invoke(authService.methods.whoAmI, {});
  if (restrictedAuthor !== undefined && restrictedAuthor !== principal)
    throw refusal(
      `only its author ${JSON.stringify(restrictedAuthor)} can run a command like the job ${name}`,
    );
  if (spec.network !== 'cluster') return { spec, keys: {} };
  const { items } = await operator.services.list({ prefix: name.replace(/[^/]*$/, ''), details: true });
  const services = items.flatMap((one) => (one.spec && one.spec.idle !== true ? one.spec : []));
  const networks = networksOpenTo(spec, services);
  return { spec, keys: networks.length === 0 ? {} : { allowFrom: { networks } } };
}
