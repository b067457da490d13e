import { loadSync, type PackageDefinition } from '@grpc/proto-loader';
import { protosDirectory } from '../../lib/protocol/wire/schema-files.js';

/** Loads files of protos/ with proto-loader, as a third-party program would. */
export function describedSchemas(paths: readonly string[]): PackageDefinition {
  return loadSync([...paths], {
    longs: String,
    enums: String,
    oneofs: true,
    keepCase: true,
    includeDirs: [protosDirectory()],
  });
}
