/** Builds a short-lived service that runs on each agent, and fails where the agent lacks something that a package needs. */
import { shellQuote } from '../../base/primitives/index.js';
import type { ServiceInput } from '../../workloads/spec/index.js';
import type { PackageInstallation } from './installation.js';
import { LINUX_MACHINES } from './platforms.js';
import { commonKeys } from './render.js';
import type { PackageNeeds } from './schema.js';

const FIRST_STATUS = 70;
const DEADLINE_SECONDS = 120;

interface Check {
  /** A shell command that succeeds if the agent passes the check. */
  readonly test: string;
  readonly fault: string;
}

function checksOf(
  { archives, params }: PackageInstallation,
  { java, allowRoot, programs }: PackageNeeds,
): Check[] {
  const checks: Check[] = programs.map((one) => ({
    test: `PATH="$PATH:/usr/sbin" command -v ${one.name}`,
    fault: `has no ${one.name}. ${one.else}`,
  }));
  if (java !== undefined) {
    const { min, max = 999 } = java;
    const range = java.max === undefined ? `${min} or later` : min === max ? min : `${min} to ${max}`;
    const remedy = `Install JDK ${range} there, or set javaHome to its directory (CLI: --set javaHome=DIR)`;
    const place = params['javaHome'] === '' ? 'on its PATH' : `in ${String(params['javaHome'])}`;
    const version = `v=$("\${JAVA}c" -version 2>&1 | sed -n 's/^javac \\(1\\.\\)\\{0,1\\}\\([0-9]*\\).*/\\2/p')`;
    checks.push(
      { test: 'command -v "$JAVA" && command -v "${JAVA}c"', fault: `has no JDK ${place}. ${remedy}` },
      {
        test: `${version}; [ "$v" -ge ${min} ] && [ "$v" -le ${max} ]`,
        fault: `has a JDK of another version ${place}. ${remedy}`,
      },
    );
  }
  if (!allowRoot)
    checks.push({
      test: '[ "$(id -u)" != 0 ]',
      fault: 'would run it as root, which it refuses. Set user to another account (CLI: --set user=NAME)',
    });
  for (const [platform, stateMachine] of LINUX_MACHINES)
    if (Object.values(archives).some((one) => one.platform === platform))
      checks.push({
        test: `[ "$(uname -sm)" = 'Linux ${stateMachine}' ]`,
        fault: `cannot run software for ${platform}. Use software for the agents' platform (CLI: --platform), or set constraints that choose other agents (CLI: --set constraints=RULE)`,
      });
  for (const { uri } of Object.values(archives).filter((one) => one.uri.startsWith('/'))) {
    const file = uri.slice(0, uri.lastIndexOf('#'));
    const cause = /^(\/var)?\/tmp\//.test(file)
      ? '. Under an agent that is root, an installation has its own /tmp and /var/tmp'
      : '';
    checks.push({
      test: `[ -r ${shellQuote(file)} ]`,
      fault: `cannot read ${file}${cause}. Put the archive where the task's user can read it on that agent (CLI: --software-dir), or let the masters serve it with \`tepui install --software-in-cluster\``,
    });
  }
  return checks;
}

/** Returns the name of the service that runs the checks. The service is deleted afterwards. */
export function agentCheckName(installation: string): string {
  return `${installation}/agent-check`;
}

export interface AgentCheck {
  readonly spec: ServiceInput;
  /** Maps the exit status of a check's task to what is wrong with the agent that ran it. */
  readonly faults: ReadonlyMap<number, string>;
}

/** Returns the service that checks the agents for an installation, or null if there is nothing to check. */
export function agentCheckOf(installation: PackageInstallation, needs: PackageNeeds): AgentCheck | null {
  const checks = checksOf(installation, needs);
  if (checks.length === 0) return null;
  const name = agentCheckName(installation.name);
  const { constraints, ...common } = commonKeys(installation.params);
  const lines = checks.map(({ test }, i) => `{ ${test}; } || exit ${FIRST_STATUS + i}`);
  const spec = {
    ...common,
    name,
    instances: 'per-agent' as const,
    // Keep only the constraints on an agent's own attributes. Those that spread instances would skip agents that the
    // package may use.
    constraints: constraints.filter((one) => /^\S+\s+(IS|LIKE|UNLIKE)\s/i.test(one)),
    cpus: 0.1,
    mem: 96,
    command: [...lines, 'touch passed', 'exec sleep 86400'].join('\n'),
    ready: { command: 'test -e passed' },
    update: { deadline: DEADLINE_SECONDS, autoRollback: false },
  };
  return { spec, faults: new Map(checks.map(({ fault }, i) => [FIRST_STATUS + i, fault])) };
}
