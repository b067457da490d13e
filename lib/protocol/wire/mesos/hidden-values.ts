import { HIDDEN_VALUE } from '../../../base/primitives/index.js';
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

/** The executor without the values of its variables and secrets, its inline files and the ids of its uploads. */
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
    command: { ...command, ...(variables && { environment: { variables } }), ...(uris && { uris }) },
  };
}
