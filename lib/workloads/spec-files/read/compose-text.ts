/**
 * Loads a Compose project from the text of an editor. A text that needs local files, uploads or stored secrets is
 * refused, because only `tepui apply` can provide those.
 */
import { loadProjectText } from '../compose/load/index.js';
import type { ComposeAnswers } from '../compose/map/index.js';
import { composeLines, composeSpecs, refuseUploads } from './compose.js';
import type { LoadedSpec } from './loaded.js';
import { badSpecError } from './refusal.js';

export type ImageAnswers = Pick<ComposeAnswers, 'imageVolumes' | 'pathsInContainers' | 'imageStartSeconds'>;

/** Returns the specs of a Compose text. The first spec carries the warnings of the whole project. */
export function loadComposeText(name: string, text: string, answers: ImageAnswers): LoadedSpec[] {
  const source = loadProjectText(name, text);
  const { project, inactiveServices } = source;
  const ownSecrets = Object.entries(project.secrets).filter(([, { external }]) => external !== true);
  if (ownSecrets.length > 0) {
    const problems = ownSecrets.map(([key]) => ({
      path: ['secrets', key],
      text: 'only `tepui apply` reads a secret from a file or a variable. Store it in the cluster, and write `external: true`',
    }));
    throw badSpecError(composeLines(source, problems));
  }
  const leftOut =
    inactiveServices.length === 0
      ? []
      : [
          `services with \`profiles\` are left out: ${inactiveServices.join(', ')}. Remove that key to run one`,
        ];
  const specs = composeSpecs(source, answers);
  refuseUploads(specs);
  const passwords = specs.needs.secrets.flatMap(({ at, value }) =>
    value === null
      ? []
      : {
          path: at,
          text: 'has a password, which only `tepui apply` stores as a secret. Apply the file with that command',
        },
  );
  if (passwords.length > 0) throw badSpecError(composeLines(source, passwords));
  const { loaded, warnings, needs, notes } = specs;
  const isUnread = (service: string): boolean =>
    needs.imageVolumes.includes(service) && answers.imageVolumes?.[service] === undefined;
  const [first, ...rest] = loaded.map((one) =>
    isUnread(one.spec.name) ? { ...one, hasUnreadImage: true } : one,
  );
  const otherNotes = answers.imageVolumes === undefined ? notes : composeSpecs(source).notes;
  const ofImages = notes.filter((note) => !otherNotes.includes(note));
  if (first === undefined) throw badSpecError(['the project has no active service', ...leftOut]);
  return [{ ...first, warnings: [...warnings, ...ofImages, ...leftOut] }, ...rest];
}
