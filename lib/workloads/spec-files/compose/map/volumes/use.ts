import type { KeyPath } from '../../../../../base/documents/index.js';
import type { ComposeMount } from '../../load/index.js';
import type { ComposeWorkload } from '../frame.js';

export interface MountUse {
  readonly mount: ComposeMount;
  readonly at: KeyPath;
  /** The service that lists the mount. With `volumes_from`, that is not the service that gets it. */
  readonly owner: ComposeWorkload;
  readonly target: string;
  readonly readOnly: boolean;
  /** The bind's source as messages and volume names show it, if that differs from what its key says. */
  readonly written?: string;
}
