// Installs a package as `tepui install` does, by the user's own token. The masters only render its specs.
import { call } from './connection.js';
import { ApiError, asApiError, isPassing, type ApiRequest, type api } from './http.js';
import { pause } from './store.js';

const POLL_MS = 1000;

export type InstallRequest = ApiRequest<'Catalog/PlanInstall'>;

function refuse(message: string): never {
  throw new ApiError({ code: 'INVALID_ARGUMENT', message });
}

const toApply = (specs: readonly string[]) => specs.map((json) => ({ json }));

/** Resolves with the service once its deployment has ended, or `isOver` says so. */
async function deployed(
  { name, version }: api.SpecChange,
  isOver: (service: api.ServiceStatus) => boolean,
  signal: AbortSignal,
): Promise<api.ServiceStatus> {
  for (; ; await pause(POLL_MS)) {
    try {
      const service = (await call('Orchestrator/GetService', { name }, signal)).service!;
      const { deployment } = service;
      if (isOver(service)) return service;
      if (deployment !== undefined && deployment.version >= version && deployment.state !== 'running')
        return service;
    } catch (error) {
      if (signal.aborted || !isPassing(asApiError(error))) throw error;
    }
  }
}

async function checkAgents(
  { agent_check: json, agent_faults: faults, manager }: api.InstallPlan,
  signal: AbortSignal,
): Promise<void> {
  const change = (await call('Orchestrator/Apply', { specs: [{ json }], manager }, signal)).changes[0]!;
  try {
    const hasFailed = (service: api.ServiceStatus): boolean =>
      service.last_failure?.version === change.version;
    const service = await deployed(change, hasFailed, signal);
    if (!hasFailed(service)) return;
    const { agent_name: agent, host, message, exit_status: exitStatus } = service.last_failure!;
    const fault = faults.find(({ exit_status: status }) => status === exitStatus);
    refuse(`the agent ${agent} on ${host} ${fault?.text ?? `cannot run its tasks: ${message}`}`);
  } finally {
    await call('Orchestrator/DeleteService', { name: change.name }, signal);
  }
}

/** A secret that exists is kept: running tasks use it, or the user has chosen it. */
async function createSecrets({ tokens, certificates }: api.InstallPlan, signal: AbortSignal): Promise<void> {
  const values = [...tokens.map((name) => [name, newToken()] as const), ...Object.entries(certificates)];
  for (const [name, value] of values)
    await call('Secrets/CreateSecret', { name, value: btoa(value) }, signal).catch((error: unknown) => {
      if (asApiError(error).code !== 'SECRET_EXISTS') throw error;
    });
}

function newToken(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(64)), (byte) => (byte % 16).toString(16)).join('');
}

/** A dry run. Throws an ApiError. */
export async function previewInstall({
  specs,
  manager,
  agent_check: check,
}: api.InstallPlan): Promise<api.ApplyReply> {
  const all = toApply(check === '' ? specs : [...specs, check]);
  const reply = await call('Orchestrator/Apply', { specs: all, manager, prune: true, dry_run: true });
  const taken = reply.changes.find(
    (change) => change.before_json !== '' && change.manager_before !== undefined,
  );
  if (taken !== undefined)
    refuse(`the ${taken.kind} ${taken.name} exists and is not of this package; choose another name`);
  return reply;
}

/** Repeating it completes an installation that was interrupted. Throws an ApiError. */
export async function install(
  request: InstallRequest,
  report: (step: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const plan = await call('Catalog/PlanInstall', request, signal);
  await previewInstall(plan);
  if (plan.agent_check !== '') {
    report('Checking the agents');
    await checkAgents(plan, signal);
  }
  await createSecrets(plan, signal);
  for (let stage = 1; ; stage++) {
    const { specs, last, manager } = await call('Catalog/PlanInstall', { ...request, stage }, signal);
    const { changes } = await call(
      'Orchestrator/Apply',
      { specs: toApply(specs), manager, prune: last },
      signal,
    );
    if (last) return;
    const change = changes[0]!;
    report(`Deploying ${change.name}`);
    const {
      state,
      message,
      rollback_of: undone,
      rollback_reason: reason,
    } = (await deployed(change, () => false, signal)).deployment!;
    if (undone === change.version || state !== 'complete')
      refuse(`the service ${change.name} was not deployed: ${undone === change.version ? reason : message}`);
  }
}
