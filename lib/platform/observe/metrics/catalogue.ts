import type { MetricDefinition } from '../../../cluster/metrics/index.js';

/** The most roles, resource names, volumes and routes that get Prometheus series of their own. */
export const MOST = { roles: 100, resources: 20, volumes: 500, routes: 500 } as const;

/** Masters' metrics besides those of the process, the host, Raft and the ZooKeeper port. */
export const MASTER_METRICS = {
  tepui_log_sync_duration_seconds: { type: 'histogram', help: 'A synced write of the Raft log' },
  tepui_commit_duration_seconds: {
    type: 'histogram',
    help: 'On the leader: from the append of an entry to its commit, timed for one entry at a time',
  },
  tepui_apply_duration_seconds: {
    type: 'histogram',
    help: 'Applying the entries of one turn of the event loop',
  },
  tepui_allocation_duration_seconds: {
    type: 'histogram',
    help: 'On the leader: one slice of an allocation round',
  },
  tepui_launch_duration_seconds: {
    type: 'histogram',
    help: "From a task's launch until it is reported running",
  },
  tepui_call_duration_seconds: {
    type: 'histogram',
    labels: ['route'],
    help: 'A unary gRPC call, or an HTTP request until its answer ends',
  },
  tepui_history_store_up: {
    type: 'gauge',
    labels: ['kind', 'store'],
    help: '1 while a history store answers and is not full',
  },
  tepui_history_store_bytes: {
    type: 'gauge',
    labels: ['kind', 'store'],
    help: "The size of a history store's data",
  },
  tepui_calls_total: {
    type: 'counter',
    labels: ['route', 'outcome'],
    help: 'Calls by route and outcome: ok, refused for a fault of the caller, or failed',
  },
  tepui_leader_changes_total: {
    type: 'counter',
    help: 'Elections that this master has seen since its first leader',
  },
  tepui_tasks_by_state: { type: 'gauge', labels: ['state'], help: 'Tasks that have not ended' },
  tepui_tasks_launched_total: { type: 'counter', help: 'Launches that this master has applied' },
  tepui_tasks_ended_total: { type: 'counter', labels: ['state'], help: 'Ends of tasks that it has applied' },
  tepui_services_by_state: {
    type: 'gauge',
    labels: ['state'],
    help: 'Services by the state that `tepui services` shows',
  },
  tepui_service_instances: {
    type: 'gauge',
    labels: ['state'],
    help: 'Instances of all services: desired, ready, or unknown because their agent is not heard',
  },
  tepui_services_rolled_back: {
    type: 'gauge',
    help: 'Services whose last deployment failed and was rolled back within the last day',
  },
  tepui_scheduled_jobs: {
    type: 'gauge',
    labels: ['last_run'],
    help: 'Jobs with a schedule or parents that are not paused, by their last run: ok, failed or missed',
  },
  tepui_receivers_failing: {
    type: 'gauge',
    help: 'Receivers of notifications that failed three times in a row',
  },
  tepui_agents_by_state: {
    type: 'gauge',
    labels: ['state'],
    help: 'Agents that are connected, disconnected or unreachable',
  },
  tepui_agents_failing: { type: 'gauge', help: 'Agents with a failing health check' },
  tepui_agents_taken_out: {
    type: 'gauge',
    help: 'Agents whose resources are not offered because a health check fails',
  },
  tepui_frameworks_by_state: {
    type: 'gauge',
    labels: ['state'],
    help: 'Frameworks that are connected or disconnected',
  },
  tepui_offers_outstanding: { type: 'gauge', help: 'On the leader: offers that wait for an answer' },
  tepui_frameworks_hoarding: {
    type: 'gauge',
    help: 'On the leader: frameworks that neither use nor decline their offers',
  },
  tepui_resources_capacity: {
    type: 'gauge',
    labels: ['resource'],
    help: `What the reachable agents have, in CPUs, MB or units; at most ${MOST.resources} resources`,
  },
  tepui_resources_allocated: {
    type: 'gauge',
    labels: ['resource'],
    help: 'The resources that tasks and executors hold on the reachable agents',
  },
  tepui_role_share_ratio: {
    type: 'gauge',
    labels: ['role'],
    help: `A role's dominant share; for the ${MOST.roles} largest roles`,
  },
  tepui_role_weight: { type: 'gauge', labels: ['role'], help: "The role's weight" },
  tepui_role_allocated: {
    type: 'gauge',
    labels: ['role', 'resource'],
    help: "The resources that the role's tasks and executors hold",
  },
  tepui_role_quota_consumed: {
    type: 'gauge',
    labels: ['role', 'resource'],
    help: "The resources that count against the role's quota, as in `tepui quota`",
  },
  tepui_role_quota_guarantee: {
    type: 'gauge',
    labels: ['role', 'resource'],
    help: "The role's quota guarantee",
  },
  tepui_role_quota_limit: { type: 'gauge', labels: ['role', 'resource'], help: "The role's quota limit" },
  tepui_backup_timestamp_seconds: {
    type: 'gauge',
    help: 'When the state was last saved, by this master or into the backup repository; 0 if never',
  },
  tepui_archives_failing: { type: 'gauge', help: 'Volumes whose spool is not being archived' },
  tepui_archive_gaps: { type: 'gauge', help: 'Volumes whose archive lacks a part of the last day' },
  tepui_backups_failing: {
    type: 'gauge',
    help: 'Backups, checks and removals of old backups whose last attempt failed',
  },
  tepui_volume_backups_by_state: {
    type: 'gauge',
    labels: ['state'],
    help: 'Volumes, by the state that `tepui backups` shows',
  },
  tepui_volume_backup_timestamp_seconds: {
    type: 'gauge',
    labels: ['volume'],
    help: `When the last consistent backup began, for the ${MOST.volumes} volumes with the oldest; 0 if never`,
  },
  tepui_volume_drills_by_state: {
    type: 'gauge',
    labels: ['state'],
    help: 'Volumes with drills, by their state',
  },
  tepui_volume_drill_timestamp_seconds: {
    type: 'gauge',
    labels: ['volume'],
    help: `When a drill last passed, for the ${MOST.volumes} volumes with the oldest; 0 if never`,
  },
  tepui_volume_drill_restore_seconds: {
    type: 'gauge',
    labels: ['volume'],
    help: 'How long the restore of that drill took',
  },
  tepui_volume_used_bytes: {
    type: 'gauge',
    labels: ['volume'],
    help: `What a volume with an enforced size holds, for the ${MOST.volumes} fullest on the agents of this master`,
  },
  tepui_volume_size_bytes: {
    type: 'gauge',
    labels: ['volume'],
    help: 'The size of such a volume, above which its writers are killed',
  },
  tepui_volume_copies_by_state: {
    type: 'gauge',
    labels: ['state'],
    help: 'Copies of volumes that are current, filling, lagging, unreachable or missing',
  },
  tepui_volume_copy_age_seconds: {
    type: 'gauge',
    labels: ['volume', 'agent'],
    help: `What a failover to the copy would lose, for the ${MOST.volumes} oldest copies`,
  },
  tepui_route_requests_total: {
    type: 'counter',
    labels: ['service', 'route', 'balancer', 'status'],
    help: `Requests by status class, for the ${MOST.routes} busiest routes on the load balancers of this master`,
  },
  tepui_route_response_duration_seconds: {
    type: 'histogram',
    labels: ['service', 'route', 'balancer'],
    help: "From a request's first byte to the end of its response, for the same routes",
  },
  tepui_access_log_dropped_lines_total: {
    type: 'counter',
    labels: ['balancer'],
    help: 'Requests that are missing from the access log, and perhaps from the counts',
  },
} as const satisfies Record<string, MetricDefinition>;
