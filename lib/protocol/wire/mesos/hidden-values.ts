import { FILLED_LABEL, HIDDEN_VALUE, ORCHESTRATOR_ID, shownLabel } from '../../../base/primitives/index.js';
import type * as mesos from './index.js';

function hiddenSecret(secret: mesos.Secret): mesos.Secret {
  if (secret.value === undefined) return secret;
  return { ...secret, value: { data: new TextEncoder().encode(HIDDEN_VALUE) } };
}

/** The container without the secrets that it has by value: its secret files, and its registry's login. */
export function withHiddenSecrets(container: mesos.ContainerInfo): mesos.ContainerInfo {
  const volumes = container.volumes?.map((one) =>
    one.source?.secret ? { ...one, source: { ...one.source, secret: hiddenSecret(one.source.secret) } } : one,
  );
  const shown = volumes === undefined ? container : { ...container, volumes };
  const image = container.mesos?.image;
  if (image?.docker?.config === undefined) return shown;
  const docker = { ...image.docker, config: hiddenSecret(image.docker.config) };
  return { ...shown, mesos: { ...container.mesos, image: { ...image, docker } } };
}

/** Compose fills variables into the commands of services and jobs. Those of other frameworks stay as they are. */
export function withHiddenProgram(
  frameworkId: string | undefined,
  command: mesos.CommandInfo,
): mesos.CommandInfo {
  if (frameworkId !== ORCHESTRATOR_ID) return command;
  return {
    ...command,
    ...(command.value !== undefined && { value: HIDDEN_VALUE }),
    ...(command.arguments?.length && { arguments: [HIDDEN_VALUE] }),
  };
}

/** A task's labels, without the values that Compose has filled in. */
export function withHiddenTaskLabels(given: mesos.Labels): mesos.Labels {
  const { labels = [] } = given;
  const filled = labels.find(({ key }) => key === FILLED_LABEL)?.value;
  if (filled === undefined) return given;
  return { labels: labels.map(({ key, value = '' }) => ({ key, value: shownLabel(filled, key, value) })) };
}

/**
 * The executor without the values of its variables and secrets, its inline files, the ids of its uploads, and the command
 * of a service or job.
 */
export function withHiddenCommandValues(given: mesos.ExecutorInfo): mesos.ExecutorInfo {
  const executor = given.container ? { ...given, container: withHiddenSecrets(given.container) } : given;
  const { command } = executor;
  if (command === undefined) return executor;
  const variables = command.environment?.variables?.map((one) =>
    one.secret?.type === 'REFERENCE' ? one : { name: one.name, value: HIDDEN_VALUE },
  );
  const uris = command.uris?.map((one) =>
    /^(?:data|upload):/i.test(one.value) ? { ...one, value: HIDDEN_VALUE } : one,
  );
  return {
    ...executor,
    command: {
      ...withHiddenProgram(executor.framework_id?.value, command),
      ...(variables && { environment: { variables } }),
      ...(uris && { uris }),
    },
  };
}
