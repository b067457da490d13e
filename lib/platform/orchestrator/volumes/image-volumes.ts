import { checkLaunch, type Access } from '../../../protocol/auth/index.js';
import { TepuiError, imageReferenceOf } from '../../../base/primitives/index.js';
import { currentState } from '../../../consensus/replica/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { checkImage } from '../rights/content.js';
import { callVolumes, type VolumeParts } from './agent-calls.js';

const LONGEST_IMAGE = 1000;

/**
 * Asks an agent for the volumes that an image declares. It contacts the registry with the
 * role's login, so the caller must be allowed to run the image.
 */
export async function listImageVolumes(
  parts: VolumeParts,
  access: Access,
  { image, role, user, attempt }: api.ListImageVolumesRequest,
): Promise<api.ImageVolumes> {
  const rights = { role, user, privileged: false, imageOnly: true, secrets: [] };
  checkLaunch(access, rights);
  if (image.length > LONGEST_IMAGE || !imageReferenceOf(image))
    throw new TepuiError('INVALID_ARGUMENT', 'image must be the name of an image, such as redis:7');
  const stateMachine = await currentState(parts.replica);
  checkImage({ stateMachine, world: parts.view.world(), access }, image, rights);
  const agents = stateMachine.agents.list().filter(({ status }) => status.kind === 'connected');
  const has_more_agents = attempt + 1 < agents.length;
  const failed = (failure: string): api.ImageVolumes => ({
    done: true,
    paths: [],
    failure,
    has_more_agents,
    start_period_seconds: 0,
  });
  const agent = agents[attempt];
  if (agent === undefined) return failed('no agent is connected');
  return callVolumes(parts, agent, { verb: 'LIST_IMAGE_VOLUMES', image, image_role: role }).then(
    (answer) => ({ ...answer.image_volumes!, has_more_agents }),
    (error: Error) => failed(error.message),
  );
}
