// The nftables table that marks instances' replies for a load balancer that connects from its clients' addresses.
import fs from 'node:fs';
import { returnPathFile, runTool } from '../../base/tools/index.js';
import { NETLINK, subscribe, watchMessages } from '../common/platform/netlink.js';
import { deleteTableScript } from './rules.js';

export const REPLY_MARK = '0x800';

const NFTABLES_GROUP = 0x40;
const NFT_MSG_DELTABLE = 0xa02;
const TOOL_LIMIT_MS = 20_000;

export function replyTable(device: string): string {
  return `${device}-replies`;
}

export function replyRules(device: string): string {
  return `${deleteTableScript(replyTable(device))}table ip ${replyTable(device)} {
  chain prerouting {
    type filter hook prerouting priority filter;
    iifname "${device}" socket transparent 1 socket wildcard 0 meta mark set meta mark | ${REPLY_MARK}
  }
}
`;
}

/** Restores the table as soon as a firewall's reload deletes it, for as long as this process runs. */
export function guardReplyTable(device: string, onError: (error: Error) => void): void {
  let work = Promise.resolve();
  try {
    watchMessages(
      subscribe(NETLINK.netfilter, NFTABLES_GROUP),
      ({ type, body }) => type === NFT_MSG_DELTABLE && body.includes(replyTable(device)),
      () => void (work = work.then(() => restoreTable(device)).catch(onError)),
    );
  } catch (error) {
    onError(error as Error);
  }
}

async function restoreTable(device: string): Promise<void> {
  const nft = (args: readonly string[], input = ''): Promise<unknown> =>
    runTool('nft', args, { input, timeoutMs: TOOL_LIMIT_MS });
  // Restore the table only if it is missing, since rewriting it also reports a deletion. Without the file, the agent
  // has removed it on purpose.
  await nft(['list', 'table', 'ip', replyTable(device)]).catch(async () => {
    if (fs.existsSync(returnPathFile(device))) await nft(['-f', '-'], replyRules(device));
  });
}
