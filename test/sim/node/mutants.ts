import type { Edit, Mutant } from '../mutants.js';

function mutant(
  name: string,
  about: string,
  ...edits: readonly (readonly [string, string, string])[]
): Mutant {
  const [first, ...others] = edits.map(([file, find, replace]): Edit => {
    return { file: `lib/${file}.js`, find, replace };
  });
  return { name, about, level: 'node', ...first!, also: others };
}

const DURABILITY: readonly Mutant[] = [
  mutant('log-not-awaited', 'entries and votes count as durable while they are being written', [
    'consensus/storage/log/raft-log',
    'const written = this.kv.write(operations);',
    'void this.kv.write(operations).catch(() => {}); const written = Promise.resolve();',
  ]),
  mutant(
    'goes-on-after-failed-write',
    'a write of the log that failed is taken for done (google/leveldb#1180)',
    [
      'consensus/storage/directory/failure-latch',
      'if (this.first === null) {',
      'if (this.first === null) { return storageError(what, cause, damaged);',
    ],
    [
      'consensus/storage/log/raft-log',
      'const written = this.kv.write(operations);',
      'const written = this.kv.write(operations).catch(() => {});',
    ],
  ),
  mutant('log-compacted-above-cut', 'entries that no cut covers are dropped', [
    'consensus/replica/apply/compaction',
    'const index = Math.min(base, this.host.pinned() ?? Infinity);',
    'const index = log.lastIndex();',
  ]),
];

const PARTITIONS: readonly Mutant[] = [
  mutant('answers-not-in-cut', 'what sessions were answered is lost with a restart or a snapshot', [
    'consensus/state/state',
    'this.sessions.results,\n            this.tree.table,',
    'this.tree.table,',
  ]),
  mutant('lanes-not-in-cut', 'a restart forgets which sub-batches have run', [
    'consensus/state/state',
    'this.proposers.table,',
    '',
  ]),
  mutant('deletions-not-in-cut', 'deleted records come back with a restart', [
    'consensus/storage/records/layout',
    'of deletions)',
    'of [])',
  ]),
  mutant(
    'configuration-not-in-cut',
    'a cut is stamped with another configuration than the one in force (dragonboat, matrixone#23383)',
    [
      'consensus/replica/apply/state-flusher',
      'configuration: this.host.configurationAt(flush.index), chain',
      'configuration: { ...this.host.configurationAt(flush.index), learners: [], voters: this.host.configurationAt(flush.index).voters.slice(0, 1), outgoing: [] }, chain',
    ],
  ),
];

const DAMAGE: readonly Mutant[] = [
  mutant(
    'damaged-log-is-intact',
    'a log that lost or spoiled entries is opened as if it were whole (Alagappan et al., FAST 2018)',
    [
      'consensus/storage/log/log-opening',
      "health = { kind: 'log-damaged', found: contents.table.lastPosition, promised, detail };",
      '',
    ],
    ['consensus/storage/log/log-opening', 'await voteFile.markRecovering(promised);', ''],
    ['consensus/replica/startup/candidacy', 'if (point.term > term) {', 'if (false) {'],
    [
      'consensus/replica/startup/candidacy',
      'const short = !this.isRecovering && compareLogPositions(promised, last) > 0;',
      'const short = false;',
    ],
  ),
  mutant(
    'recovering-votes',
    'a member whose log lacks what it acknowledged votes and stands for election',
    [
      'consensus/replica/leadership/rights',
      'this.raft.setVoting(!recovering);',
      'this.raft.setVoting(true);',
    ],
    [
      'consensus/replica/leadership/rights',
      'this.raft.setCampaignAllowed(open && !recovering && canLead && !stuck);',
      'this.raft.setCampaignAllowed(open && canLead && !stuck);',
    ],
  ),
  mutant(
    'stale-copy-accepted',
    'a folder from an older copy goes on with votes forgotten',
    ['consensus/replica/startup/boots', 'if (last === undefined)', 'if (true)'],
    ['consensus/replica/startup/candidacy', 'if (point.term > term) {', 'if (false) {'],
  ),
  mutant(
    'boot-not-raised',
    'a restart uses the numbers of the life before again',
    ['consensus/storage/directory/opening', 'boot: before.boot + 1', 'boot: Math.max(1, before.boot)'],
    ['consensus/replica/startup/boots', 'if (last === undefined)', 'if (true)'],
  ),
];

const QUEUES: readonly Mutant[] = [
  mutant('sequences-run-twice', 'a write that its client repeats is done again', [
    'consensus/state/sessions/apply',
    'if (before !== null)',
    'if (false)',
  ]),
  mutant(
    'unknown-called-refused',
    'a proposal that was sent and not answered in time is reported as surely not done',
    [
      'consensus/replica/proposals/proposal-queue',
      "done({ kind: 'unknown', message: `${message}: ${this.host.trouble()}` });",
      "done({ kind: 'refused', code: 'NO_LEADER', message });",
    ],
  ),
  mutant('covered-called-refused', 'a proposal that a received state covers is reported as surely not done', [
    'consensus/replica/proposals/proposal-queue',
    "this.end(batch, { kind: 'unknown', message: 'result lost: caught up from a snapshot' });",
    "this.end(batch, { kind: 'refused', code: 'NO_LEADER', message: '' });",
  ]),
  mutant('expiry-of-used-session', 'a session that was used meanwhile expires', [
    'consensus/state/sessions/apply',
    'sessions.usedRevision.get(row) !== command.usedRevision',
    'false',
  ]),
];

const READS: readonly Mutant[] = [
  mutant('read-before-applied', 'a read is answered at its index from a state that has not reached it', [
    'consensus/replica/reads/reads',
    'const applied = this.host.appliedIndex();',
    'const applied = Infinity;',
  ]),
  mutant('read-without-asking', 'a read is answered from what is at hand', [
    'consensus/replica/reads/reads',
    'const index = this.host.leasedIndex();',
    'const index = 0;',
  ]),
];

const DIRECTORIES: readonly Mutant[] = [
  mutant(
    'late-hello-is-a-copy',
    'a founder whose first words arrive late is taken for a copy from the past',
    ['consensus/replica/startup/boots', 'if (boot === last.boot && start === last.start)', 'if (false)'],
  ),
];

const PROMISES: readonly Mutant[] = [
  mutant(
    'lost-votes-are-none',
    'a folder whose witness is lost goes on as if it had never voted',
    [
      'consensus/storage/log/vote-file',
      'if (best === null)\n            return null;',
      'if (best === null) return new VoteFile(file, syncedSlot, 0, { instance, hard: { term: 0, vote: null }, promised: { term: 0, index: 0 }, recovering: false });',
    ],
    ['consensus/storage/log/log-opening', 'if (lastTerm > hard.term) {', 'if (false) {'],
  ),
  mutant(
    'asks-nobody-after-restart',
    'a restarted member takes part before anybody has told it what it had acknowledged',
    ['consensus/replica/startup/acknowledged-gate', 'return halves.every(', 'return true || halves.every('],
  ),
  mutant(
    'recovered-at-once',
    'a member whose log is being refilled calls it whole before it has asked what it lacks',
    [
      'consensus/replica/startup/candidacy',
      'if (!this.isRecovering || target === null)',
      'if (!this.isRecovering)',
    ],
    [
      'consensus/replica/startup/candidacy',
      'if (last.index < target || host.commit() < target || compareLogPositions(last, this.gate.promised) < 0)',
      'if (false)',
    ],
  ),
];

const LEASES: readonly Mutant[] = [
  mutant('lease-too-long', 'a leader counts on a hundred times what it was promised', [
    'consensus/replica/reads/lease-clock',
    'leaseMs * (1 - LEASE_CLOCK_BOUND)',
    'leaseMs * 100',
  ]),
  mutant('lease-during-transfer', 'a lease is held although leadership is on offer', [
    'consensus/raft/lease',
    'if (leader.transfer !== null || leader.timeoutNowSentInTerm)',
    'if (false)',
  ]),
];

const LASTING: readonly Mutant[] = [
  mutant('followers-relay-nothing', 'what is proposed at a member that does not lead never leaves it', [
    'consensus/replica/proposals/proposal-traffic',
    "if (view.kind !== 'following')\n            return false;",
    "if (view.kind !== 'leading')\n            return false;",
  ]),
  mutant('campaigns-unasked', 'who hears no leader stands for election without asking before (thesis §9.6)', [
    'consensus/raft/election',
    "else if (core.electionElapsed >= core.electionTimeout + extensionTicks(core))\n        campaign(core, 'pre');",
    "else if (core.electionElapsed >= core.electionTimeout + extensionTicks(core))\n        campaign(core, 'election');",
  ]),
  mutant('reads-without-limit', 'any number of reads may wait at a member', [
    'consensus/replica/reads/reads',
    'if (this.waitingCount >= this.host.limits.reads)',
    'if (false)',
  ]),
  mutant('log-kept-for-ever', 'what a cut covers stays in the log', [
    'consensus/replica/apply/compaction',
    'log.compact({ index, term, configuration }).then(this.ended, fatal);',
    '',
  ]),
];

const MEMBERS: readonly Mutant[] = [
  mutant('quorum-of-the-dead', 'the arithmetic of a change counts voters that are down', [
    'consensus/replica/membership/quorum-check',
    'const up = voters.filter(isUp);',
    'const up = [...voters];',
  ]),
  mutant(
    'promoted-without-catching-up',
    'a learner gets a vote although it lacks the log (thesis §4.2.1)',
    [
      'consensus/replica/membership/plan',
      'if (old === null || keptUpMs(learner) === null || !isActive(learner))',
      'if (old === null || !isActive(learner))',
    ],
    [
      'consensus/replica/membership/plan',
      'if (keptUp === null || keptUp < policy.promoteAfterMs)',
      'if (keptUp !== null && keptUp < policy.promoteAfterMs)',
    ],
    ['consensus/replica/membership/changes', 'return notReady(member, behind(learner));', ';'],
    ['consensus/replica/membership/changes', 'return notReady(by, behind(learner));', ';'],
  ),
  mutant('change-done-too-soon', 'a change is answered as done before it is committed', [
    'consensus/replica/membership/pending-change',
    'if (!committed || isJoint(configuration))\n            return;',
    '',
  ]),
  mutant('removed-still-counts', 'the joint phase ends with the voters of both halves', [
    'consensus/raft/commit',
    'appendConfiguration(core, leader, leaveJoint(configuration));',
    'appendConfiguration(core, leader, { ...leaveJoint(configuration), voters: [...new Set([...configuration.voters, ...configuration.outgoing])], learners: configuration.learners });',
  ]),
  mutant(
    'removed-member-speaks',
    'whoever was removed is listened to as before',
    [
      'consensus/replica/membership/peers',
      'return this.members.has(member) || this.leaving.has(member) || this.vouched.has(member);',
      'return true;',
    ],
    [
      'consensus/replica/peers/peer-handshakes',
      'return this.host.membership.retirementOf(nodeId);',
      'return null;',
    ],
  ),
  mutant('demoted-is-promoted', 'a learner that an operator wants held gets its vote back by itself', [
    'consensus/replica/membership/plan',
    'if (isHeld(learner) || ',
    'if (',
  ]),
  mutant('token-used-twice', 'a token lets in whoever comes with it', [
    'consensus/state/membership/apply',
    "if (token.usedBy !== '' && token.usedBy !== node) {",
    'if (false) {',
  ]),
];

const NUMBERS: readonly Mutant[] = [
  mutant(
    'sub-batch-runs-twice',
    'what a member sends again is appended and executed again',
    ['consensus/replica/proposals/intake', 'if (number < tail.next)\n            return;', ''],
    ['consensus/state/proposers', 'head.number === last.number + 1', 'head.number <= last.number + 1'],
  ),
  mutant('offer-outlives-its-leader', 'a launch with offers of an earlier leader is done in a later term', [
    'consensus/state/tasks/validate-launch',
    'if (launch.term === term)',
    'if (true)',
  ]),
];

const SESSIONS: readonly Mutant[] = [
  mutant('gap-in-a-connection', 'a write runs although one that its client sent before it was refused', [
    'consensus/replica/proposals/proposal-queue',
    'const behind = this.pending.filter(',
    'const behind = [].filter(',
  ]),
  mutant('event-after-the-answer', 'a watch tells its event after the answer that shows the change', [
    'cluster/coordination/connections/session-hub',
    'this.sessionOfWatcher(watcher)?.link.eventsWait()',
    'queueMicrotask(() => this.sessionOfWatcher(watcher)?.link.eventsWait())',
  ]),
  mutant('expiry-of-a-moved-session', 'a session expires by what was judged before it moved', [
    'consensus/state/zookeeper/apply',
    "if ('code' in open)\n        return effectResult(context, false);\n    end(state, context, command.session, open.member, 'expired');",
    "if (open.code === 'SESSION_EXPIRED')\n        return effectResult(context, false);\n    end(state, context, command.session, state.coordination.get(command.session).member, 'expired');",
  ]),
  mutant('deadlines-cut-at-takeover', 'a new leader gives sessions a part of their timeout', [
    'cluster/master/liveness/coordination-deadlines',
    'for (const session of this.view().sessions())\n            this.restartTimeout(session, nowMs);',
    'for (const session of this.view().sessions()) this.deadlines.set(session, nowMs + this.view().get(session).timeoutMs / 4);',
  ]),
  mutant('ephemerals-outlive-expiry', 'the nodes of a session that expires stay', [
    'consensus/state/zookeeper/apply',
    'of state.tree.nodesOwnedBy(session)) {',
    "of cause === 'expired' ? [] : state.tree.nodesOwnedBy(session)) {",
  ]),
  mutant('read-overtakes-writes', 'a read is answered before the writes that its client sent before it', [
    'cluster/coordination/connections/pipeline',
    'if (this.depth === 0)\n            run();',
    'if (true) run();',
  ]),
  mutant('read-after-later-writes', 'a read between two writes is served when both have run', [
    'cluster/coordination/connections/session-hub',
    "replica.propose(command, done, 'within-apply', order)",
    "replica.propose(command, done, 'after-entry', order)",
  ]),
  mutant('any-password', 'a session is taken up with a wrong password', [
    'consensus/state/zookeeper/apply',
    'if (!equalBytes(before.password, command.password)) {',
    'if (false) {',
  ]),
  mutant('write-after-a-move', 'what a member still held back lands after its session has moved', [
    'consensus/state/zookeeper/apply',
    'if (open.attachment === attachment)\n        return open;',
    'return open;',
  ]),
  mutant('missed-while-away', 'watches that are set again tell nothing of what changed meanwhile', [
    'cluster/zookeeper/watches',
    'missed === null ||',
    'true ||',
  ]),
  mutant('half-a-multi', 'what a multi did before the operation that is refused stays done', [
    'consensus/state/tree/apply',
    'undo.rollBack();',
    '',
  ]),
  mutant('answers-uncovered', 'a member that no leader has heard answers all the same', [
    'cluster/zookeeper/connection',
    '!this.host.hub.mayAnswer(phase.session)',
    'false',
  ]),
  mutant('sync-asks-nobody', 'a sync is answered by what is at hand', [
    'cluster/coordination/connections/attached-session',
    'this.parts.confirm((confirmed) => {',
    '((done) => done(true))((confirmed) => {',
  ]),
];

/** What reviews by hand found before the simulator could. */
const REVIEWED: readonly Mutant[] = [
  mutant(
    'late-answers-thrown-away',
    'a read takes the answer to the last question only, and asks again soon',
    [
      'consensus/replica/reads/reads',
      'this.rounds.set(context, { waiting: alive, askedMs: now });',
      'this.rounds.delete(context); const next = this.context + 1; this.rounds.set(next, { waiting: [...(this.rounds.get(next)?.waiting ?? []), ...alive], askedMs: now });',
    ],
  ),
  mutant('hand-over-to-the-same', 'a leader that is to go asks the same voter again, who cannot lead', [
    'consensus/replica/leadership/hand-over',
    '!this.tried.has(peer)',
    'true',
  ]),
  mutant('one-transfer-per-member', 'a new folder waits for the transfer of the state to the one before it', [
    'consensus/replica/snapshots/snapshot-sender',
    'if (this.active.has(peer))',
    'if ([...this.active.keys()].some((one) => memberOf(one) === memberOf(peer)))',
  ]),
  mutant('movers-unheard', 'who looks for somebody else here is refused, and not asked where it is itself', [
    'consensus/replica/peers/peer-handshakes',
    'this.host.membership.recordAddress(hello);',
    'if (hello.acknowledged.node === null || memberOf(hello.acknowledged.node) === this.options.memberId) this.host.membership.recordAddress(hello);',
  ]),
  mutant('taken-for-another', 'a stream for somebody else takes the place of the one for this member', [
    'consensus/replica/peers/peer-handshakes',
    'if (meant === null || memberOf(meant) === this.options.memberId)',
    'if (true)',
  ]),
  mutant('kept-by-the-cut-off', 'a master that hears no leader keeps its frameworks by heartbeats', [
    'cluster/master/scheduler/service',
    'if (this.silence.measure(now) > this.limits.leaderSilenceMs)',
    'if (false)',
  ]),
  mutant('calls-overtake-launches', 'a KILL or RECONCILE right behind an ACCEPT is judged before it', [
    'cluster/master/scheduler/launches-under-way',
    'if (before.length === 0)',
    'if (true)',
  ]),
  mutant('smaller-agents-refused', 'an agent that has less than its tasks hold is not let in', [
    'cluster/master/agents/commands',
    'const resources = declaredResources(listed);',
    `const resources = declaredResources(listed);
       const cpus = (all) => all.find(({ name }) => name === 'cpus')?.amount.milli ?? 0;
       if (cpus(resources) < cpus(before) && stateMachine.tasks.briefsOfAgent(agentId).length > 0)
         throw new TepuiError('INSUFFICIENT_RESOURCES', 'its tasks hold more');`,
  ]),
  mutant('older-records-trusted', 'an end that an agent made up from older records passes for RUNNING', [
    'cluster/master/agents/differences',
    'terminal ? lastSequence - 1 : lastSequence',
    'lastSequence',
  ]),
  mutant('run-again-after-a-restore', 'a task of which a snapshot knows no beginning is launched again', [
    'cluster/master/agents/differences',
    'launchedRevision <= knownRevision',
    'false',
  ]),
  mutant('gap-after-a-restore', 'an update waits for those before it, which went with the former history', [
    'cluster/master/agents/status-updates',
    'this.closeGap(status === update.status ? update : { ...update, status })',
    '{ ...update, status }',
  ]),
  mutant('time-stands-still', 'the time of the group waits for clocks that one of them was ahead of', [
    'consensus/replica/running',
    'stampMs: () => clusterClock.stampMs(),',
    'stampMs: () => Math.floor(clock.wallMs()),',
  ]),
];

const TENANTS: readonly Mutant[] = [
  mutant('reservations-not-carried-over', 'an agent that registers again has only what it declares', [
    'consensus/state/agents/apply',
    'carryOverConversions(before.resources, declared.resources)',
    'declared.resources',
  ]),
  mutant('live-volume-deleted', 'agents are asked to delete volumes that were not destroyed', [
    'cluster/master/agents/volumes',
    '!destroyed || ',
    '',
  ]),
  mutant('volume-instance-reused', 'a new volume gets the directory of one that was destroyed', [
    'consensus/state/conversions/draft',
    'Math.max(revision, ',
    'Math.max(1, ',
  ]),
  mutant('quota-lost-at-failover', 'a new leader knows only the quotas that are set in its term', [
    'cluster/master/allocator/inventory',
    'this.refreshQuotas();',
    '',
  ]),
  mutant('reservations-outside-quota', 'reserved resources do not count against the limit of their role', [
    'cluster/master/allocator/inventory',
    'this.consume(role, quantities([resource]), sign);',
    '',
  ]),
];

function znodeMutant(rule: string, ...rest: Parameters<typeof mutant>): Mutant {
  return { ...mutant(...rest), level: 'znodes', rule };
}

const ZNODES: readonly Mutant[] = [
  znodeMutant('znode-transaction', 'transaction-applied-twice', 'a resent transaction is applied again', [
    'cluster/coordination/transactions/transactions',
    "encodeCharged(replica, session === ''",
    'encodeCharged(replica, true',
  ]),
  znodeMutant(
    'znode-transaction',
    'transaction-in-part',
    'a refused transaction keeps its earlier writes',
    ['consensus/state/transactions/apply', 'undo.rollBack();', ''],
    ['consensus/state/transactions/apply', 'context.events.length = eventsBefore;', ''],
  ),
  znodeMutant('znode-transaction', 'absence-unchecked', 'a check that a znode is absent always passes', [
    'consensus/state/transactions/operations',
    'if (tree.nodes.find(path) < 0)',
    'if (true)',
  ]),
  znodeMutant('znode-fence', 'fence-open', 'a fence passes once its contender is gone', [
    'consensus/state/transactions/operations',
    "return refused(refusal('fenceGone', path));",
    'return EMPTY_OUTCOME;',
  ]),
  znodeMutant('znode-transaction', 'put-only-creates', 'a put does not replace the data of a znode', [
    'consensus/state/transactions/operations',
    'if (!ephemeral && nodes.find(path) >= 0)',
    'if (false)',
  ]),
  znodeMutant(
    'znode-transaction',
    'unfinished-unreported',
    'a deletion that has left a part of its subtree counts as finished',
    ['cluster/coordination/transactions/transactions', 'unfinished: true', 'unfinished: false'],
  ),
  znodeMutant('znode-fence', 'waiter-passes-fence', 'a fence passes while its contender waits', [
    'consensus/state/tree/fences',
    'if (siblings <= 1)',
    'if (true)',
  ]),
  znodeMutant(
    'znode-lock',
    'semaphore-one-too-many',
    'a semaphore is granted once more than its limit allows',
    [
      'cluster/coordination/locks/queue',
      'grantedContenders(this.order)',
      "grantedContenders(this.order.map(({ path }) => ({ path: path.replace('__of2', '__of3') }))).map((_, i) => this.order[i])",
    ],
  ),
  znodeMutant('znode-lock', 'reader-passes-writer', 'a reader is granted although a writer is ahead of it', [
    'cluster/coordination/locks/subjects',
    'queue.granted.has(path)',
    "queue.granted.has(path) || path.includes('__rlock__')",
  ]),
  znodeMutant(
    'znode-waiter',
    'stream-forgets-contender',
    'the stream does not follow the contender that it has created',
    ['interfaces/api/grpc/znodes/connection', 'if (slot === null)', 'if (true)'],
  ),
  znodeMutant('znode-copy', 'stream-ignores-credit', 'the stream gives a watch no further credit', [
    'interfaces/api/grpc/znodes/shared-subscriptions',
    'this.slots.get(id)?.served?.addCredit?.(credit);',
    '',
  ]),
  znodeMutant('znode-lock', 'newest-contender-first', 'a lock goes to the contender that came last', [
    'consensus/state/tree/contenders',
    'return a.token < b.token;',
    'return a.token > b.token;',
  ]),
  znodeMutant(
    'znode-waiter',
    'late-contender-stays',
    'a contender that is created after its wait ended is kept',
    ['client/tree/lock-attempt', "if (this.state === 'leaving')", 'if (false)'],
  ),
  znodeMutant(
    'znode-lock',
    'every-contender-granted',
    'a lock is granted without waiting for earlier contenders',
    ['cluster/coordination/locks/subjects', "queue.granted.has(path) ? 'GRANTED' : 'WAITING'", "'GRANTED'"],
  ),
  znodeMutant(
    'znode-session',
    'renewed-without-leader',
    'a master confirms a renewal that no leader has seen',
    [
      'cluster/coordination/znode-sessions/keep-alive',
      'renewals.add(this.renewal);',
      'renewals.add(this.renewal); this.renewal.renewed();',
    ],
  ),
  znodeMutant(
    'znode-session',
    'loss-not-announced',
    'no timer aborts the signals of an overdue znode session',
    ['client/tree/znode-session', '() => this.expire(state))', '() => {})'],
  ),
  znodeMutant(
    'znode-session',
    'thawed-holder-trusts',
    'after a freeze, a signal is valid until its timer runs',
    ['client/tree/ownership-signal', 'checkClock();', ''],
  ),
  znodeMutant(
    'znode-copy',
    'resumed-past-history',
    'a watch resumes although the master lacks some changes',
    ['cluster/coordination/history/change-history', 'if (revision < this.floor)', 'if (false)'],
  ),
  znodeMutant(
    'znode-copy',
    'state-of-mixed-revisions',
    'a state misses the writes between the steps of its copy',
    ['cluster/coordination/history/znode-watches', 'walk.changed(event);', ';'],
  ),
  znodeMutant(
    'znode-copy',
    'stale-subtree',
    'a linearizable read of a subtree is served from the local state',
    ['cluster/coordination/history/subtree-read', 'if (this.local)', 'if (true)'],
  ),
];

function schedulerMutant(rule: string, ...rest: Parameters<typeof mutant>): Mutant {
  return { ...mutant(...rest), level: 'schedulers', rule };
}

const ENGINE = 'platform/schedulers/engine';

const SCHEDULERS: readonly Mutant[] = [
  schedulerMutant(
    'scheduler-attempts',
    'lost-task-starts-again',
    'a lost attempt is retried without retries',
    [
      `${ENGINE}/attempts`,
      'record.attempts <= record.spec.retries',
      "(record.attempts <= record.spec.retries || outcome.state === 'TASK_LOST')",
    ],
  ),
  schedulerMutant('scheduler-launch', 'launch-before-record', 'a launch and its record are two commands', [
    `${ENGINE}/launcher`,
    'draft.withCommand(command, () => {',
    '((plan) => { draft.propose(command); plan(); })(() => {',
  ]),
  schedulerMutant(
    'scheduler-result',
    'cancel-replaces-result',
    'a cancel gives an ended task a second result',
    [
      `${ENGINE}/steps`,
      "if (task.phase === 'WAITING')\n",
      "if (task.phase === 'WAITING' || task.phase === 'SUCCEEDED')\n",
    ],
  ),
  schedulerMutant('scheduler-result', 'killed-task-succeeds', 'a killed attempt is stored as a success', [
    `${ENGINE}/attempts`,
    'state: taskStateName(view.state),',
    "state: view.state === TASK_STATE.KILLED ? 'TASK_FINISHED' : taskStateName(view.state),",
  ]),
  schedulerMutant('scheduler-result', 'open-result-delivered', 'a program gets a result before its commit', [
    'client/scheduler/results',
    "task.phase === 'UNCOMMITTED'",
    "task.phase === 'UNCOMMITTED' && watch.withResult !== undefined",
  ]),
  schedulerMutant(
    'scheduler-order',
    'results-as-they-arrive',
    'stored results come in the order of the calls',
    ['client/scheduler/results', 'task.order === 0', 'true'],
  ),
  schedulerMutant(
    'scheduler-order',
    'chain-overtaken',
    'a result does not wait for the calls that the last one caused',
    ['client/scheduler/result-order', 'Math.max(next.barrier, this.turnBarrier)', 'next.barrier'],
  ),
  schedulerMutant('scheduler-fence', 'tree-not-fenced', "a replica's plain writes carry no fence", [
    'client/scheduler/client',
    'fenceWrites(this.tree, fence);',
    '',
  ]),
  schedulerMutant(
    'scheduler-fence',
    'fence-outlives-replica',
    "a new replica keeps its predecessor's fence",
    [`${ENGINE}/steps`, 'const isSame = head.replica_id === call.replica_id;', 'const isSame = true;'],
  ),
  schedulerMutant(
    'scheduler-fence',
    'deposed-replica-returns',
    'a deposed replica goes on after another was active',
    [`${ENGINE}/steps`, 'if (head.replica_id !== caller.replica_id) {', 'if (false) {'],
  ),
  schedulerMutant('scheduler-writes', 'result-without-writes', 'a task that was cancelled skips withResult', [
    `${ENGINE}/draft`,
    'if (record.with_result)',
    'if (record.with_result && !record.cancelled)',
  ]),
  schedulerMutant(
    'scheduler-writes',
    'writes-apart-from-record',
    "the program's writes and the record are two commands",
    [
      `${ENGINE}/draft`,
      'const planned = transaction();',
      'const planned = transaction(); this.endCommand();',
    ],
  ),
  schedulerMutant(
    'scheduler-stale',
    'late-submission-runs',
    'a late copy of a submission runs a forgotten task',
    [`${ENGINE}/forgotten`, 'seenIndex !== 0 &&', 'false &&'],
  ),
  schedulerMutant(
    'scheduler-stale',
    'late-forget-deletes',
    'a late copy of a forget deletes a later result',
    [`${ENGINE}/steps`, 'call.seen_index < task.version', 'false'],
  ),
  schedulerMutant(
    'scheduler-held',
    'nothing-held-back',
    "a new replica lets an earlier one's waiting tasks start",
    [`${ENGINE}/held-tasks`, 'const isHeld = isHeldBack(head, task);', 'const isHeld = false;'],
  ),
  schedulerMutant(
    'scheduler-result',
    'unsettled-update-acknowledged',
    'an acknowledgement deletes the result that has overwritten its update',
    [`${ENGINE}/attempts`, 'updates.at(-1).sequence === 0', 'false'],
  ),
  schedulerMutant('scheduler-limit', 'one-over-max-running', 'maxRunning allows one task more', [
    `${ENGINE}/launcher`,
    '.size + endedAttempts',
    '.size + endedAttempts + 1',
  ]),
  schedulerMutant('scheduler-lost', 'new-leader-waits-again', 'lostAfterMs starts again with each leader', [
    `${ENGINE}/attempts`,
    'view.stateMs + lostAfterMs',
    '(running.sinceMs ??= draft.nowMs) + lostAfterMs',
  ]),
  schedulerMutant(
    'scheduler-restore',
    'restore-not-noticed',
    'a program goes on after a restore',
    ['platform/schedulers/api/open', 'sinceIndex !== 0 && wasRolledBackSince(sinceIndex, state)', 'false'],
    [
      'platform/schedulers/api/stream',
      'source.since_index !== 0 && wasRolledBackSince(source.since_index, state)',
      'false',
    ],
    [`${ENGINE}/steps`, 'caller.since_index !== 0 && wasRolledBackSince(caller.since_index, state)', 'false'],
  ),
];

function diskMutant(rule: string, name: string, about: string, find: string, replace: string): Mutant {
  return { ...mutant(name, about, ['consensus/raft/slow-disk', find, replace]), rule };
}

const SLOW_DISKS: readonly Mutant[] = [
  diskMutant(
    'leader-stays',
    'leaves-shared-stall',
    'a leader hands over although the other disks have stalled too',
    'peer.match >= index &&',
    '',
  ),
  diskMutant(
    'leader-stays',
    'leaves-at-first-recovery',
    'a leader hands over as soon as the other disks recover',
    'core.now - passedTick >= core.config.electionTicks',
    'true',
  ),
  diskMutant(
    'leader-stays',
    'trusts-old-entry',
    'an entry from before a stall counts as proof that the other disks work',
    'index: appendTestEntry(core, leader)',
    'index: core.log.stable + 1',
  ),
  diskMutant(
    'leader-leaves',
    'leaves-late',
    'a leader whose disk hangs hands over only after three election timeouts',
    'core.config.electionTicks / 2',
    'core.config.electionTicks * 2',
  ),
];

/** Faults in what surrounds consensus, found by simulating whole nodes. */
export const NODE_MUTANTS: readonly Mutant[] = [
  ...DURABILITY,
  ...PARTITIONS,
  ...DAMAGE,
  ...QUEUES,
  ...READS,
  ...DIRECTORIES,
  ...PROMISES,
  ...LEASES,
  ...LASTING,
  ...MEMBERS,
  ...NUMBERS,
  ...SESSIONS,
  ...REVIEWED,
  ...TENANTS,
  ...SLOW_DISKS,
  ...ZNODES,
  ...SCHEDULERS,
];
