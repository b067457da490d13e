/** The largest body of `Registries.CallRepository`. */
export const REPOSITORY_PART_BYTES = 524_288;
