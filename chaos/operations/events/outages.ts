// Outages of what the cluster uses outside.
import { run } from '../../software/run.js';
import { REGISTRY } from '../registry.js';
import { SITE_NAME } from '../shop.js';
import type { Action } from '../stage.js';

/** Closes a server's port to the hosts. */
async function without(
  address: string,
  verdict: 'drop' | 'reject with tcp reset',
  meanwhile: () => Promise<void>,
): Promise<void> {
  const port = /:(\d+)/.exec(address)![1]!;
  await run(
    'nft',
    `table ip outage${port} { chain input { type filter hook input priority 0; iifname hub tcp dport ${port} ${verdict}; }; }`,
  );
  try {
    await meanwhile();
  } finally {
    await run('nft', `delete table ip outage${port}`);
  }
}

/** A restart must not need the registry. */
export const registryOutage: Action = (stage, _host, { seconds = 30 }) =>
  without(REGISTRY, 'drop', async () => {
    if (stage.step.length === 1) await stage.sh('tepui services restart shop/web');
    else await stage.wait(seconds);
  });

export const storageOutage: Action = (stage, _host, { seconds }) =>
  without(stage.world.storage.location, seconds === undefined ? 'reject with tcp reset' : 'drop', () =>
    stage.hold(seconds, ({ code }) => code === 'backup-failed' || code === 'archive-failed'),
  );

/** After three certificates in a week, the command is refused, and names the time of the leader's own renewal. */
function untilOwnRenewalMs(error: Error): number {
  const [, time] = /within a week.* renews it at (\S+)/.exec(error.message) ?? [];
  if (time === undefined) throw error;
  return Math.max(0, Date.parse(time) - Date.now());
}

export const caOutage: Action = (stage) =>
  without(stage.world.ca.directory, 'reject with tcp reset', async () => {
    const waitMs = await stage.persist(() =>
      stage.world.terminal.sh(`tepui acme renew ${SITE_NAME}`).then(() => 0, untilOwnRenewalMs),
    );
    await stage.wait(waitMs / 1000);
    await stage.hold(undefined, ({ code }) => code === 'acme-not-renewed');
  });
