import { remembered } from '../../../base/primitives/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import { withHiddenValues, type Spec } from '../../../workloads/spec/index.js';
import { mayWrite } from './rights.js';

const hidden = remembered(withHiddenValues);

/**
 * Returns the spec as the caller may see it. Values such as variables and file contents are hidden, unless the caller has `env.read`
 * or may write the spec, since an edit sends the spec back.
 */
export function shownSpec(access: Access, spec: Spec): Spec {
  const { role, name } = spec;
  return access.allows('env.read', { role, name }) || mayWrite(access, spec) ? spec : hidden(spec);
}
