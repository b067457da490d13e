import { createHash } from 'node:crypto';

const LONGEST = 63;

/** Converts a Compose name to one DNS label: `My_App` becomes `my-app`. */
export function asLabel(name: string): string {
  const label = name
    .toLowerCase()
    .replaceAll(/[^a-z\d-]/g, '-')
    .replaceAll(/^-+|-+$/g, '');
  if (label !== '' && label.length <= LONGEST) return label;
  const hash = createHash('sha256').update(name).digest('hex').slice(0, 8);
  return label === '' ? hash : `${label.slice(0, LONGEST - hash.length - 1)}-${hash}`;
}

/** Returns a workload's name as `dependsOn` and `allowFrom.services` spell it. */
export function referenceTo({ kind, name }: { readonly kind: string; readonly name: string }): string {
  return kind === 'job' ? `job:${name}` : name;
}

/** Returns the name prefix of the volumes for an image's VOLUME paths. No volume key in a file yields such a name. */
export function imageVolumePrefix(service: string): string {
  return `${service.replace('/', '/volumes/')}/`;
}

/** How the path of a replica's own volume for a VOLUME of its image begins. */
export const REPLICA_VOLUME_PREFIX = 'image-';
