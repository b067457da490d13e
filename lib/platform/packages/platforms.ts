import type { PackageSoftware } from './schema.js';

/** The platforms for which any host can download software, by conda's names, each with what `uname -m` prints there. */
export const LINUX_MACHINES: ReadonlyMap<string, string> = new Map([
  ['linux-64', 'x86_64'],
  ['linux-aarch64', 'aarch64'],
  ['linux-ppc64le', 'ppc64le'],
]);

export const ANY_PLATFORM = 'noarch';

/**
 * Returns the platform to download software for: the agents' for conda packages and for pip with a `python` version, and
 * otherwise `noarch`. Jars run anywhere, and so must pip packages without a `python` version.
 */
export function softwarePlatform({ conda, python }: PackageSoftware, ofAgents: string): string {
  return conda === undefined && python === undefined ? ANY_PLATFORM : ofAgents;
}
