import { removeBundle } from './bundle.js';

/** This program removes a bundle. The task supervisor runs it after the container's exit. */

await removeBundle(process.argv[2]!);
