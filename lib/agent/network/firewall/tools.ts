import fs from 'node:fs';
import { runTool } from '../../../base/tools/index.js';
import { HOST_LISTINGS, type ListingTool } from '../listings.js';

const TOOL_LIMIT_MS = 20_000;
const FORWARDING = '/proc/sys/net/ipv4/ip_forward';

export async function toolOutput(tool: string, args: readonly string[], input: string = ''): Promise<string> {
  return (await runTool(tool, args, { input, timeoutMs: TOOL_LIMIT_MS })).toString();
}

/** Runs a read-only command on the host, or returns its cached output if nothing has changed. */
export function cachedToolOutput(tool: ListingTool, ...args: string[]): Promise<string> {
  return HOST_LISTINGS.read(tool, args, () => toolOutput(tool, args));
}

export function iptables(...args: string[]): Promise<string> {
  return toolOutput('iptables', ['-w', ...args]);
}

export function turnOnForwarding(): void {
  if (fs.readFileSync(FORWARDING, 'utf8').trim() !== '1') fs.writeFileSync(FORWARDING, '1');
}
