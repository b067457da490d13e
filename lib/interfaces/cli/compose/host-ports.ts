import { TepuiError } from '../../../base/primitives/index.js';
import { mayUseUnofferedHostPort } from '../../../workloads/spec/index.js';
import { authService } from '../../../protocol/wire/index.js';
import type { ComposeFindings, StepRun } from './steps.js';

/** `ranges` is in Mesos's syntax. */
function includes(ranges: string, port: number): boolean {
  return [...ranges.matchAll(/(\d+)-(\d+)/g)].some(
    ([, first, last]) => Number(first) <= port && port <= Number(last),
  );
}

/** Refuses a host port that no agent offers, for which the service would wait for ever. An admin's service needs no offer. */
export async function hostPortStep({ operator, project }: StepRun): Promise<ComposeFindings> {
  const wanted = project.loaded.flatMap(({ spec, locate }) =>
    spec.ports.flatMap(({ hostPort, hostAddress, protocol }, i) =>
      hostPort === undefined ? [] : { spec, hostPort, hostAddress, protocol, place: locate(['ports', i]) },
    ),
  );
  if (wanted.length === 0) return {};
  const roles = [...new Set(wanted.map(({ spec }) => spec.role))];
  const { mode, answers } = await operator.invoke(authService.methods.whoAmI, {
    questions: [{ action: 'task.launch', target: { roles, user: 'root', privileged: true } }],
  });
  const isAdmin = mode !== 'enforce' || answers[0] === true;
  const offered = (await operator.agents()).items.flatMap(({ totalNonScalar }) =>
    totalNonScalar.flatMap(({ name, text }) => (name === 'ports' ? text : [])),
  );
  const unoffered = wanted
    .filter(({ spec }) => !isAdmin || !mayUseUnofferedHostPort(spec))
    .filter(({ hostPort }) => offered.length > 0 && !offered.some((one) => includes(one, hostPort)));
  // Release 0.3.0 accepted a file with a UDP port on one address, so that port is only left out.
  const lines = unoffered
    .filter(({ hostAddress }) => hostAddress === undefined)
    .map(
      ({ hostPort, protocol, place }) =>
        `${place}: ${hostPort}/${protocol} is a port of the instance's host, and no agent offers it. ${isAdmin ? 'Add' : 'Have an admin apply the project, add'} it to resources.ports of an agent, publish one of ${offered[0]}, or remove ${protocol === 'udp' ? 'it' : 'mode: host'}`,
    );
  if (lines.length > 0) throw new TepuiError('BAD_SPEC', lines.join('\n       '));
  return unoffered.length === 0
    ? {}
    : { answers: { unofferedPorts: unoffered.map(({ hostPort }) => hostPort) } };
}
