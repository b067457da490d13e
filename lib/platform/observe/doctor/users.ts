import { NOBODY } from '../../../protocol/auth/index.js';
import type { api } from '../../../protocol/wire/index.js';
import type { SharedUser } from '../../orchestrator/index.js';
import { lastShellArgument } from '../words.js';
import { MOST_OF_A_CODE, type Finding } from './finding.js';
import type { DoctorHost } from './hosts.js';

/** Reports each service or job that shares its Unix user with others. The last finding also names any beyond `MOST_OF_A_CODE`. */
export function sharedUserFindings(found: readonly SharedUser[]): Finding[] {
  const further = found.slice(MOST_OF_A_CODE).map(({ kind, name }) => `${kind} ${name}`);
  return found.slice(0, MOST_OF_A_CODE).map((one, i) => {
    const { kind, name, user } = one;
    const account =
      user === NOBODY
        ? 'the shared user nobody'
        : user === ''
          ? "the agent's user"
          : `the host's account ${user}`;
    const isLast = i === MOST_OF_A_CODE - 1 && further.length > 0;
    return {
      code: 'shared-user',
      severity: 'warning',
      subject_kind: kind,
      subject: name,
      summary: `The ${kind} ${name} runs as ${account}`,
      evidence: [
        "tasks of one user can read each other's secrets and files",
        ...(isLast ? [`these have such a user too: ${further.join(', ')}`] : []),
      ],
      ...advice(one),
    };
  });
}

/** Reports an agent on which tasks of teams see the host's /tmp or all of its processes. */
export function sharedViewFindings({ id, name }: DoctorHost, shared: api.SharedView | undefined): Finding[] {
  if (shared === undefined) return [];
  const { obstacle, tasks } = shared;
  const seen =
    obstacle === '' || shared.shares_files ? 'share /tmp, and see all processes' : 'see all processes';
  return [
    {
      code: 'shared-view',
      severity: 'warning',
      subject_kind: 'agent',
      subject: id,
      summary: `Tasks of teams on agent ${name} ${seen}`,
      evidence: [obstacle || `these tasks were started without their team's view: ${tasks.join(', ')}`],
      remedy:
        obstacle === ''
          ? 'Restart these tasks, or their services.'
          : 'Run the agent on Linux 5.8 or later, with util-linux and the capability CAP_SYS_ADMIN. Then restart the tasks.',
      command: '',
    },
  ];
}

function advice({ kind, name, user, cause, author }: SharedUser): Pick<Finding, 'remedy' | 'command'> {
  const restart = kind === 'service' ? ', and then restart it' : '';
  const show = `tepui ${kind}s show ${lastShellArgument(name)}`;
  switch (cause) {
    case 'package':
      return {
        remedy: `Upgrade the installation${restart}. It then has a user of its own, who gets its volumes.`,
        command: `tepui upgrade ${lastShellArgument(author)}`,
      };
    case 'team': {
      const step =
        user === NOBODY
          ? ''
          : `Remove \`user\` from the spec, or list ${user} in \`users\` of the team's policy. `;
      return {
        remedy: `${step}Apply the spec again as ${author}${restart}. Its volumes stay usable.`,
        command: show,
      };
    }
    case 'admin':
      return {
        remedy: `Apply the spec again as an admin${restart}. It then has the admins' own user, who gets its volumes.`,
        command: show,
      };
    case 'restart':
      return {
        remedy:
          'Restart it, so that its tasks get the user that its spec now has. If it has a shared volume, stop all services of that volume, and start them again.',
        command: `tepui services restart ${lastShellArgument(name)}`,
      };
  }
}

export function hostNetworkFindings(found: readonly Pick<SharedUser, 'kind' | 'name'>[]): Finding[] {
  return found.slice(0, MOST_OF_A_CODE).map(({ kind, name }) => ({
    code: 'host-network',
    severity: 'warning',
    subject_kind: kind,
    subject: name,
    summary: `A team's ${kind} ${name} has a container in the host's network`,
    evidence: ["it shares the host's loopback with the tasks of other teams"],
    remedy:
      'Apply the spec with `network: bridge` or `network: cluster`. If its policy has network.host, pass `--ignore host-network`.',
    command: `tepui ${kind}s show ${lastShellArgument(name)}`,
  }));
}
