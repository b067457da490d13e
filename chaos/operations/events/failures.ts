import type { SystemdHost } from '../../servers/host.js';
import type { NoticeEvidence } from '../evidence.js';
import type { EventAction } from '../stage.js';
import { addHost, onAllHosts } from './maintenance.js';

/**
 * A script that fills the disk and keeps taking any space that becomes free, as a runaway log would. It cleans up once
 * /run/filling is deleted.
 */
const FILL = `set +e; touch /run/filling; mkdir -p /ballast; n=0
  while [ -e /run/filling ]; do
    free=$(stat -f -c %a /)
    [ "$free" = 0 ] || fallocate -l $((free * 4096)) /ballast/$((n += 1))
    sleep 0.5
  done
  rm -r /ballast`;

function noticeAbout(
  { name }: SystemdHost,
  ...codes: readonly string[]
): (notice: NoticeEvidence) => boolean {
  return ({ code, summary }) => codes.includes(code) && summary.split(/\W/).includes(name);
}

export const powerCut: EventAction = async (stage, host, { seconds }) => {
  stage.victims.add(host.name);
  await host.pullPlug();
  await stage.hold(seconds, noticeAbout(host, 'agent-unreachable'));
  await host.boot();
};

export const blackout: EventAction = async (stage) => {
  await onAllHosts(stage, (host) => host.pullPlug());
  await onAllHosts(stage, (host) => host.boot());
};

export const partition: EventAction = async (stage, host, { seconds }) => {
  stage.victims.add(host.name);
  host.setCable('out');
  await stage.hold(seconds, noticeAbout(host, 'agent-unreachable'));
  host.setCable('in');
};

/** Fails a host's disk. The host's processes keep running until the operator replaces the host. */
export const deadDisk: EventAction = async (stage, host) => {
  const { cluster, jobOutput } = stage.world;
  stage.victims.add(host.name);
  await cluster.saveLogs(host);
  await stage.world.until('the history stores are found', () => jobOutput.noteDeadDisk(host));
  host.disk.fail();
  await stage.hold(undefined, noticeAbout(host, 'agent-unreachable', 'agent-fault'));
  await cluster.scrap(host);
  await addHost(stage);
};

export const fullDisk: EventAction = async (stage, host, { seconds }) => {
  stage.victims.add(host.name);
  const filling = host.attempt(FILL);
  await stage.wait(1);
  await stage.hold(seconds, noticeAbout(host, 'low-disk', 'agent-fault'));
  await host.sh('rm /run/filling');
  await filling;
};
