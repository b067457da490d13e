// Installs what these tests run into the cache. Nothing is installed on the host itself.
import { readdirSync, realpathSync } from 'node:fs';
import path from 'node:path';
import { HOST_SCRIPT, rootWith } from '../../../../chaos/servers/root.js';
import { ROOT } from '../../../unit/docs/pages.js';
import { cached, python, runTool } from '../../../compat/frameworks/install.js';

export const SUPPORT: string = path.join(ROOT, 'test/hosts/deploy/support');
export const DEPLOY: string = path.join(ROOT, 'deploy');

export function managedRoot(): string {
  return rootWith('python3', 'python3-apt', 'puppet-agent');
}

/** Runs a shell script in a root that has rpm, cloud-init and RuboCop. It has no network, and is never booted. */
export function inToolsRoot(scratch: string, shared: readonly string[], script: string): string {
  const host = [HOST_SCRIPT, rootWith('rpm', 'cloud-init', 'rubocop'), path.join(scratch, 'tools')];
  const env = { ...process.env, SHARED: shared.join(' ') };
  return runTool('unshare', ['--net', 'sh', ...host, 'sh', '-ec', script], env);
}

/**
 * Installs packages into a virtual environment, and returns its directory. It uses Debian's Python, so it also works on
 * the simulated hosts.
 */
export function virtualEnvironment(...specs: readonly string[]): string {
  const found = cached(`venv-${specs.join('-')}`, (directory) => {
    runTool('/usr/bin/python3', ['-m', 'venv', '--without-pip', directory]);
    const install = ['--python', path.join(directory, 'bin/python'), 'install', '--quiet', ...specs];
    // Compile without optimization, which would take minutes for Salt's C extensions.
    runTool(python(), ['-m', 'pip', ...install], { ...process.env, CFLAGS: '-O0' });
  });
  return realpathSync(found);
}

export function ansibleTools(): string {
  return path.join(virtualEnvironment('ansible-core==2.19.15', 'yamllint==1.38.0'), 'bin');
}

/** Runs a program without any network, so that it reaches neither cloud metadata nor an update server. */
export function runOffline(
  command: string,
  args: readonly string[],
  variables: NodeJS.ProcessEnv = {},
): string {
  const env = { ...process.env, CHECKPOINT_DISABLE: '1', AWS_EC2_METADATA_DISABLED: 'true', ...variables };
  return runTool('unshare', ['--net', command, ...args], env);
}

export function fileIn(directory: string, ending: string): string {
  return path.join(
    directory,
    readdirSync(directory).find((name) => name.endsWith(ending))!,
  );
}
