import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Logger, Random } from '../../../base/primitives/index.js';
import { LeaseEnforcer } from './lease-enforcer.js';
import { LeaseFiles } from './lease-files.js';
import { watchLifeline } from '../../common/lifeline.js';
import { acquireLock } from '../../common/lock.js';
import { listSandboxes, type AgentDirectory } from '../../common/names.js';
import { thisPlatform } from '../../common/platform/index.js';
import { protectFromOomKiller } from '../../common/platform/oom-score.js';
import { SYSTEM } from '../../../base/tools/system/index.js';
import { closeViews } from '../isolation/views/view.js';
import { Journal } from './journal.js';
import { OwnDirectory } from './own-directory.js';
import { killUnknownTasks, settleFormerTasks } from './recovery.js';
import { SupervisorServer } from './server.js';
import type { SpawnTask } from './spawn.js';
import { Standby } from './standby.js';
import { Sweeper } from './sweeper.js';
import { TaskSupervisor } from './task-supervisor.js';

export interface SupervisorProcessOptions {
  /** The agent's paths. Only the socket's path may be relative, since a socket address has at most 107 bytes. */
  readonly directory: AgentDirectory;
  readonly lifelineFd?: number;
  readonly logger: Logger;
  readonly spawn: SpawnTask;
}

/** The time from SIGTERM to SIGKILL when the supervisor shuts down with its tasks. */
const END_GRACE_MS = 2000;
/** How long the supervisor stays after its last task, so that an agent that is also stopping learns how its tasks ended. */
const FAREWELL_MS = 1500;
/** How long to wait after SIGKILL. The supervisor then exits, even if a process hangs or an end cannot be recorded. */
const TIMEOUT_MS = 1000;
/** The supervisor exits after this long without an agent and without tasks. */
const IDLE_MS = 60_000;
const LOOK_MS = 5000;

/** Runs the task supervisor in this process until it has nothing left to do. Then the process exits. */
export async function runSupervisor(options: SupervisorProcessOptions): Promise<void> {
  const { directory, logger } = options;
  const platform = thisPlatform();
  const lock = acquireLock(directory.supervisorLock, platform);
  const unprotected = protectFromOomKiller();
  const leases = new LeaseEnforcer(new LeaseFiles(directory.root, platform.bootId), platform, logger);
  leases.watch();
  const standby = new Standby(options.lifelineFd, unprotected);
  const meta = new OwnDirectory(path.dirname(directory.supervisorSocket));
  if (!fs.existsSync(directory.supervisorJournal))
    await killUnknownTasks(listSandboxes(directory), platform, logger, pause);
  const journal = new Journal(directory.supervisorJournal);
  await settleFormerTasks(journal, platform, logger, pause);

  const server = new SupervisorServer(directory.supervisorSocket, logger, () => end(0, 0));
  const supervisor = new TaskSupervisor({
    journal,
    platform,
    sweeper: new Sweeper(platform, SYSTEM.clock, SYSTEM.timers, logger),
    spawn: (order, events, piping) => {
      if (leases.forbidsStart(order.mark))
        return events.onFailed('EAGAIN', 'the lease of its volumes has run out');
      if (piping !== undefined) standby.ensure();
      unprotected(() => options.spawn(order, events, piping));
    },
    pipes: directory.supervisorPipes,
    clock: SYSTEM.clock,
    timers: SYSTEM.timers,
    random: systemRandom,
    logger,
    hasAgent: () => server.hasAgent,
    reports: {
      onStarted: (ref, pid) => server.started(ref, pid),
      onEnded: (ref, outcome) => server.ended(ref, outcome),
    },
  });
  supervisor.adopt();

  function end(graceMs: number, farewellMs: number): void {
    supervisor.stopStarting();
    supervisor.killAll(graceMs);
    supervisor.empty(() => SYSTEM.timers.after(server.hasAgent ? farewellMs : 0, finish));
    SYSTEM.timers.after(graceMs + TIMEOUT_MS, finishUnlessBusy);
  }
  function finishUnlessBusy(): void {
    if (supervisor.isTearingDown) SYSTEM.timers.after(TIMEOUT_MS, finishUnlessBusy);
    else finish();
  }
  let finished = false;
  function finish(): void {
    if (finished) return;
    finished = true;
    standby.dismiss();
    // If the directory was deleted, skip the clean-up. The socket and lock at these paths may be another supervisor's.
    if (!meta.isThere) process.exit(0);
    server.close();
    const viewsClosed = closeViews(directory, platform).catch((error: unknown) =>
      logger.warn({ error: String(error) }, "cannot close the teams' views"),
    );
    void Promise.all([journal.close(), viewsClosed]).then(() => {
      fs.rmSync(directory.supervisorSocket, { force: true });
      lock.release();
      process.exit(0);
    });
  }

  const endWithTasks = (): void => end(END_GRACE_MS, FAREWELL_MS);
  process.on('SIGTERM', endWithTasks);
  process.on('SIGINT', endWithTasks);
  process.on('SIGHUP', () => {});
  if (options.lifelineFd !== undefined) watchLifeline(options.lifelineFd, endWithTasks);
  endWhenIdle(() => server.hasAgent || supervisor.liveCount > 0, finish);
  // A connected agent can still manage the tasks, so a deleted directory matters only while no agent is connected.
  endWhenLost(
    () => !server.hasAgent && !meta.isThere,
    () => {
      logger.error(
        {},
        'the data directory was deleted, so no agent can reach this task supervisor: killing all tasks',
      );
      endWithTasks();
    },
  );
  await server.listen(supervisor);
  if (supervisor.liveCount > 0) standby.ensure();
}

function endWhenIdle(needed: () => boolean, finish: () => void): void {
  let idleMs = 0;
  setInterval(() => {
    idleMs = needed() ? 0 : idleMs + LOOK_MS;
    if (idleMs >= IDLE_MS) finish();
  }, LOOK_MS).unref();
}

/**
 * Calls `end` once `isLost` holds. No agent can find a supervisor whose directory was emptied, so its tasks would run
 * beside the next supervisor's for ever.
 */
function endWhenLost(isLost: () => boolean, end: () => void): void {
  const timer = setInterval(() => {
    if (!isLost()) return;
    clearInterval(timer);
    end();
  }, LOOK_MS);
  timer.unref();
}

const systemRandom: Random = { uint32: () => randomBytes(4).readUInt32LE() };
