import type { KeyPath } from '../../../../../base/documents/index.js';
import type { ComposeMount } from '../../load/index.js';
import type { ComposeWorkload } from '../frame.js';

export interface MountUse {
  readonly mount: ComposeMount;
  readonly at: KeyPath;
  /** The service whose `volumes` lists the mount. With `volumes_from`, it differs from the service that gets the mount. */
  readonly owner: ComposeWorkload;
  readonly target: string;
  readonly readOnly: boolean;
  /** The bind's source as messages and volume names show it. Set only if the source was rewritten, as for `${PWD}/data`. */
  readonly written?: string;
}
