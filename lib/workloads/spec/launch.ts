import { imageReferenceOf } from '../../base/primitives/index.js';
import type { Problem } from '../../base/documents/index.js';
import { lookupProblems } from './lookup-rules.js';
import type { Spec } from './parse.js';
import { containerPath, containersOf } from './views.js';

/** Returns the reasons why no cluster could launch a spec that passes the schema, such as a malformed image name. */
export function launchProblems(spec: Spec): Problem[] {
  const containers = containersOf(spec);
  const problems = lookupProblems(spec);
  for (const [i, { image }] of containers.entries()) {
    if (image !== undefined && imageReferenceOf(image) === null) {
      const remedy = image.includes('$')
        ? 'No $NAME in a spec is replaced: write the value itself, or fill it in first, as with envsubst'
        : 'Write [REGISTRY/]NAME[:TAG][@sha256:DIGEST], with NAME in lower case';
      const text = `${JSON.stringify(image.replace(/^.*@(?=[^@]*\/)/s, '…@'))} is not the name of an image. ${remedy}`;
      problems.push({ path: [...containerPath(i), 'image'], text });
    }
  }
  if (containers.length === 1 && spec.image === undefined && spec.mounts.length > 0)
    problems.push({ path: ['mounts'], text: 'need an image, or sidecars to share a directory with' });
  if (spec.network === 'none' && (spec.image === undefined || containers.length > 1))
    problems.push({ path: ['network'], text: 'none needs an image, and no sidecars' });
  return problems;
}
