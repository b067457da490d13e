/** Runs the commands that a page of the manual shows. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { TEPUI } from '../../support/dev-cluster.js';
import { SOFTWARE_DIR, type PackageCluster } from './cluster.js';

/** The code blocks of one language, from a page, named by its path from `docs`, or from one of its sections. */
export function blocksOf(page: string, language: string, section?: string): string[] {
  const whole = readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), 'utf8');
  const text =
    section === undefined ? whole : whole.split(/^## /m).find((part) => part.startsWith(`${section}\n`))!;
  return [...text.matchAll(/^```(\w+)\n([^]*?)^```$/gm)]
    .filter((one) => one[1] === language)
    .map((one) => one[2]!);
}

/** A shell whose `tepui` uses this cluster, and finds the downloaded software in its default directory. */
export function shellOn(cluster: PackageCluster): (script: string) => Promise<string> {
  const cache = path.join(cluster.dir, 'cache');
  mkdirSync(path.join(cache, 'tepui'), { recursive: true });
  symlinkSync(SOFTWARE_DIR, path.join(cache, 'tepui/software'));
  const PATH = `${path.dirname(TEPUI)}:${process.env['PATH']}`;
  const env = { ...process.env, ...cluster.env, PATH, XDG_CACHE_HOME: cache };
  return async (script) =>
    (await promisify(execFile)('bash', ['-e', '-o', 'pipefail', '-c', script], { env })).stdout;
}
