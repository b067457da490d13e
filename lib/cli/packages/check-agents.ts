/** Finds what agents lack for a package, with a short-lived service that runs on each of them. */
import { TepuiError, shellQuote } from '../../base/index.js';
import type { Operator, Service } from '../../client/index.js';
import { commonKeys, managerOf, type Installation, type Needs } from '../../packages/index.js';
import type { Context } from '../context.js';
import { EXIT } from '../exit.js';
import { report } from './cluster.js';

const FIRST_STATUS = 70;
const DEADLINE_SECONDS = 120;

interface Check {
  /** A shell command. */
  readonly test: string;
  readonly fault: string;
}

function checksOf({ archives, params }: Installation, { java, allowRoot }: Needs): Check[] {
  const checks: Check[] = [];
  if (java !== undefined) {
    const { min, max = 999 } = java;
    const range = java.max === undefined ? `${min} or later` : min === max ? min : `${min} to ${max}`;
    const remedy = `Install JDK ${range} there, or name one with --set javaHome=DIR`;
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
      fault: 'would run it as root, which it refuses. Add --set user=NAME',
    });
  for (const { uri } of Object.values(archives).filter((one) => one.uri.startsWith('/'))) {
    const file = uri.slice(0, uri.lastIndexOf('#'));
    checks.push({
      test: `[ -r ${shellQuote(file)} ]`,
      fault: `cannot read ${file}. Give a --software-dir that the task's user can read there, or serve it over HTTP and give --software-url`,
    });
  }
  return checks;
}

async function refusal(
  operator: Operator,
  failure: NonNullable<Service['lastFailure']>,
  checks: readonly Check[],
) {
  const agent = (await operator.agents()).items.find(({ id }) => id === failure.agentId);
  const check = checks[Number(/\b(?:status|code|with) (\d+)$/.exec(failure.message)?.[1]) - FIRST_STATUS];
  const fault = check?.fault ?? `cannot run its tasks: ${failure.message}`;
  return new TepuiError(
    'USAGE',
    `the agent ${agent?.name ?? failure.agentId} on ${agent?.hostname} ${fault}`,
  );
}

/** The service that runs the checks, and is deleted afterwards. */
export function agentCheckName(installation: string): string {
  return `${installation}/agent-check`;
}

/** Throws USAGE for the first agent that fails a check. */
export async function checkAgents(
  context: Context,
  operator: Operator,
  installation: Installation,
  needs: Needs,
): Promise<number> {
  const checks = checksOf(installation, needs);
  if (checks.length === 0) return EXIT.done;
  report(context, 'checking the agents');
  const name = agentCheckName(installation.name);
  const { constraints, ...common } = commonKeys(installation.params);
  const lines = checks.map(({ test }, i) => `{ ${test}; } || exit ${FIRST_STATUS + i}`);
  const spec = {
    ...common,
    name,
    instances: 'per-agent' as const,
    // The other operators would leave out agents that the package's services may get.
    constraints: constraints.filter((one) => /^\S+\s+(IS|LIKE|UNLIKE)\s/i.test(one)),
    cpus: 0.1,
    mem: 96,
    command: [...lines, 'touch passed', 'exec sleep 86400'].join('\n'),
    ready: { command: 'test -e passed' },
    update: { deadline: DEADLINE_SECONDS, autoRollback: false },
  };
  const { changes } = await operator.services.apply([spec], { manager: managerOf(installation.name) });
  const { version } = changes[0]!;
  const interruption = new AbortController();
  const release = context.io.onInterrupt(() => interruption.abort());
  try {
    for (let afterIndex = 0; !interruption.signal.aborted;) {
      const { index, items } = await operator.services.list({ prefix: name, afterIndex });
      afterIndex = index;
      const { lastFailure, deployment, waiting = [] } = items.find((one) => one.name === name) ?? {};
      if (lastFailure?.version === version) throw await refusal(operator, lastFailure, checks);
      if (deployment?.version !== version || deployment.state === 'running') continue;
      if (deployment.state === 'failed')
        context.io.err(
          `tepui: warning: not every agent was checked: ${waiting[0]?.reason ?? deployment.message}\n`,
        );
      return EXIT.done;
    }
    return EXIT.interrupted;
  } finally {
    release();
    await operator.services.remove(name);
  }
}
