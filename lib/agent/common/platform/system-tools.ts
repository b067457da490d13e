import fs from 'node:fs';
import path from 'node:path';

/** The PATH for system tools. Only root can write to these directories, which may not hold for the agent's own PATH. */
export const SYSTEM_PATH = '/usr/bin:/bin:/usr/sbin:/sbin';

const TOOLS = ['env', 'mount', 'nsenter', 'prlimit', 'setpriv', 'unshare'];

let found = false;

/** Whether the host has util-linux and coreutils. BusyBox's programs of the same names lack options that the agent needs. */
export function hasSystemTools(): boolean {
  return (found ||= process.platform === 'linux' && TOOLS.every(isFullVersion));
}

export function systemTool(tool: string): string | undefined {
  return SYSTEM_PATH.split(':')
    .map((directory) => path.join(directory, tool))
    .find((one) => fs.existsSync(one));
}

function isFullVersion(tool: string): boolean {
  const file = systemTool(tool);
  return file !== undefined && !/^(busybox|bbsuid|toybox)/.test(path.basename(fs.realpathSync(file)));
}
