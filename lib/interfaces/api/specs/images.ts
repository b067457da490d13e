// Reads the images of a Compose file in the editor, as `tepui apply` does.
import { TepuiError, isPathWithin } from '../../../base/primitives/index.js';
import type { Caller, Handlers } from '../../../protocol/net/index.js';
import type { OrchestratorMethods, VolumesMethods, api } from '../../../protocol/wire/index.js';
import {
  KEEPS_IMAGE_VOLUMES,
  decodeSpec,
  inspectImage,
  unreadImageError,
  type Spec,
} from '../../../workloads/spec/index.js';
import type { ImageAnswers } from '../../../workloads/spec-files/text/index.js';

export type ImageSources = Pick<Handlers<OrchestratorMethods>, 'getService'> &
  Pick<Handlers<VolumesMethods>, 'listImageVolumes'>;

/** Stops at the first image that cannot be read. */
export async function readImages(
  sources: ImageSources,
  specs: readonly Spec[],
  caller: Caller,
): Promise<ImageAnswers | api.TextProblem> {
  const imageVolumes: Record<string, readonly string[]> = {};
  const pathsInContainers: Record<string, readonly string[]> = {};
  const imageStartSeconds: Record<string, number> = {};
  for (const spec of specs) {
    const found = await inspectImage(
      spec,
      async (request) => (await sources.listImageVolumes(request, caller)) as api.ImageVolumes,
    );
    if ('failure' in found)
      return { line: 0, message: unreadImageError(spec.name, found).message, warning: false };
    imageVolumes[spec.name] = found.paths;
    imageStartSeconds[spec.name] = found.startSeconds;
    const running = found.paths.length === 0 ? undefined : await findRunningSpec(sources, spec.name, caller);
    // A new volume would replace the container that has those files. A new image does so anyway.
    if (
      running !== undefined &&
      running.image === spec.image &&
      !(KEEPS_IMAGE_VOLUMES in running.annotations)
    )
      pathsInContainers[spec.name] = found.paths.filter(
        (path) => !running.mounts.some((one) => isPathWithin(one.path, path)),
      );
  }
  return { imageVolumes, pathsInContainers, imageStartSeconds };
}

async function findRunningSpec(
  sources: ImageSources,
  name: string,
  caller: Caller,
): Promise<Spec | undefined> {
  try {
    const { service } = (await sources.getService(
      { name, after_index: 0, wait_ms: 0 },
      caller,
    )) as api.GetServiceReply;
    return service!.instances.length === 0 ? undefined : decodeSpec(service!.spec_json);
  } catch (error) {
    if (error instanceof TepuiError && error.code === 'UNKNOWN_SERVICE') return undefined;
    throw error;
  }
}
