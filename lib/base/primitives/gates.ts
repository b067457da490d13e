/**
 * Every difference between releases that the code acts on. A running cluster upgrades one release at a time, so a
 * process meets only its own release and the previous one. Stored data may be of any release.
 */

/** The oldest release whose masters, agents and clients work beside this one. */
export const PREVIOUS_RELEASE = { version: '0.6.0', commandLevel: 17, agentProtocol: 6 } as const;

/**
 * A task supervisor outlives upgrades, so it expires on its own schedule. Those that `startedUpTo` or an earlier release started need
 * the forwarding files and `agent/compat/viewless-supervisors.ts`, which the release `refusedFrom` may delete.
 */
export const SUPERVISOR_EXPIRY = { startedUpTo: '0.6.0', refusedFrom: '0.8.0' } as const;

/** The command level that every master needs before a feature is used. */
export const LEVEL_OF = {
  // Only the rules of apply use the levels up to the previous release's, since old log entries replay.
  /** The memory of ended tasks is bounded. */
  taskBounds: 8,
  /** The memory of ACLs and identities counts against the budget. */
  aclAccounting: 9,
  /** TTLs and `digest` ids are checked as in ZooKeeper, and a multi holds the ACLs of the znodes that it deletes. */
  revisedTreeRules: 10,
  /** An ephemeral znode with a long path counts as several against `ephemeralsPerSession`. */
  ephemeralWeights: 11,
  /** The orchestrator's framework id is reserved. */
  orchestrator: 12,
  /** A completed task keeps the trailer of its spec. */
  specTrailers: 13,
  /** Low disks on a minority of the masters do not block growth, and no low disk blocks essential commands. */
  lowDisks: 14,
  /** One `records-write` may update 1,000 services together with their earlier versions. */
  largeWrites: 14,
  /** Sessions store a refusal's reason and arguments instead of its text. */
  codedRefusals: 17,
  /** A fence passes only while its contender is granted, and a lock's znode stays once a ZooKeeper client relies on it. */
  grantedFences: 17,

  /** Schedulers have runs, which pin images and decide what is reused. */
  schedulerRuns: 18,
  /** A command and a record may name the account of a team, whose share of the state is limited. */
  teamAccounts: 18,
  /** The records of principals' teams exist, by which apply limits reservations to a share. */
  reservationShares: 18,
  /** A spec may have `api.generation`. */
  apiGenerations: 18,
  /** An admin's task that names `nobody` runs under the admins' uid. */
  adminsUser: 18,
} as const;

/** The protocol that an agent needs before it gets a feature. */
export const PROTOCOL_OF = {
  /** An instance that an older agent launched may have a pod's data outside its volume. */
  nestedVolumes: 2,
  // Apply checks these against the protocol in an agent's record.
  reusedTaskIds: 1,
  persistentVolumes: 1,
  rootInImages: 3,

  /** The agent answers `AgentRequest.resolve_tag`. */
  tagLookups: 7,
} as const;
