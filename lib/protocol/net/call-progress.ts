import { CallCredentials, Metadata } from '@grpc/grpc-js';

/**
 * Records whether a call may have left this process. gRPC asks a call's credentials for their metadata once a connection is
 * ready, and cannot start the call's stream without it. So a call whose credentials were never asked was never sent.
 */
export class CallProgress {
  mayHaveBeenSent: boolean = false;

  /** Pass these as the call's `credentials`. They add no metadata. */
  readonly credentials: CallCredentials = CallCredentials.createFromMetadataGenerator((_, done) => {
    this.mayHaveBeenSent = true;
    done(null, new Metadata());
  });
}
