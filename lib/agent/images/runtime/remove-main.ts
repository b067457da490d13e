import { removeBundle } from './bundle.js';

/** The supervisor runs this after a container's exit. */

await removeBundle(process.argv[2]!);
