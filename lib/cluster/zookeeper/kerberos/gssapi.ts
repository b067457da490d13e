// Calls MIT Kerberos's GSS-API library (RFC 2744). Every call may block on a file, so only `acceptor-main.ts` uses this.
import { constants } from 'node:os';
import koffi from 'koffi';
import { TepuiError } from '../../../base/primitives/index.js';

const LIBRARY = 'libgssapi_krb5.so.2';
const PROTOTYPES = {
  importName: 'uint32 gss_import_name(_Out_ uint32 *, gss_buffer *, gss_oid *, _Out_ void **)',
  displayName: 'uint32 gss_display_name(_Out_ uint32 *, void *, _Out_ gss_buffer *, void *)',
  displayStatus:
    'uint32 gss_display_status(_Out_ uint32 *, uint32, int, void *, _Inout_ uint32 *, _Out_ gss_buffer *)',
  acquireCredential:
    'uint32 gss_acquire_cred_from(_Out_ uint32 *, void *, uint32, gss_oid_set *, int, gss_store *, _Out_ void **, void *, void *)',
  accept:
    'uint32 gss_accept_sec_context(_Out_ uint32 *, _Inout_ void **, void *, gss_buffer *, void *, _Out_ void **, void *, _Out_ gss_buffer *, void *, void *, void *)',
  wrap: 'uint32 gss_wrap(_Out_ uint32 *, void *, int, uint32, gss_buffer *, void *, _Out_ gss_buffer *)',
  unwrap: 'uint32 gss_unwrap(_Out_ uint32 *, void *, gss_buffer *, _Out_ gss_buffer *, void *, void *)',
  exportContext: 'uint32 gss_export_sec_context(_Out_ uint32 *, _Inout_ void **, _Out_ gss_buffer *)',
  importContext: 'uint32 gss_import_sec_context(_Out_ uint32 *, gss_buffer *, _Out_ void **)',
  releaseBuffer: 'uint32 gss_release_buffer(_Out_ uint32 *, gss_buffer *)',
  releaseName: 'uint32 gss_release_name(_Out_ uint32 *, _Inout_ void **)',
  releaseCredential: 'uint32 gss_release_cred(_Out_ uint32 *, _Inout_ void **)',
  releaseContext: 'uint32 gss_delete_sec_context(_Out_ uint32 *, _Inout_ void **, void *)',
  initKrb5: 'int32 krb5_init_context(_Out_ void **)',
  defaultRealm: 'int32 krb5_get_default_realm(void *, _Out_ const char **)',
  krb5Message: 'const char *krb5_get_error_message(void *, int32)',
} as const;

type Call = keyof typeof PROTOTYPES;
/** An object of the library, in the one-element array through which koffi passes a pointer to a pointer. */
type Handle = [unknown];
type OutputBuffer = { length?: number; value?: unknown };

/** 1.2.840.113554.1.2.2, the only mechanism that SASL's GSSAPI allows. */
const KERBEROS_V5 = Buffer.from('2a864886f712010202', 'hex');
/** 1.2.840.113554.1.2.2.1, the type of a name such as `service/host@REALM`. */
const PRINCIPAL_NAME = Buffer.from('2a864886f71201020201', 'hex');
const ACCEPT_ONLY = 2;
const MAJOR_STATUS = 1;
const MINOR_STATUS = 2;
const FILE_ERRORS = [
  'EACCES',
  'EDQUOT',
  'EFBIG',
  'EIO',
  'EISDIR',
  'ENFILE',
  'ENOENT',
  'ENOSPC',
  'EROFS',
] as const;

koffi.struct('gss_buffer', { length: 'size_t', value: 'void *' });
koffi.struct('gss_oid', { length: 'uint32', value: 'void *' });
koffi.struct('gss_oid_set', { count: 'size_t', elements: 'gss_oid *' });
koffi.struct('gss_store_entry', { key: 'const char *', value: 'const char *' });
koffi.struct('gss_store', { count: 'uint32', elements: 'gss_store_entry *' });

/** An error that the library returned, with the library's own text. */
export class GssError extends Error {
  /** Whether a file of this host could not be read or written. */
  readonly isOfFile: boolean;

  constructor(message: string, minorStatus: number) {
    super(message);
    this.isOfFile = FILE_ERRORS.some((name) => constants.errno[name] === minorStatus);
  }
}

/** The service's keys, and the file in which the library records the tickets that it has seen. */
export interface KerberosService {
  readonly keytab: string;
  readonly principal?: string | undefined;
  /** Null only for a check of the keytab. */
  readonly replayCache: string | null;
}

export class Gssapi {
  private readonly functions: Readonly<Record<Call, (...args: unknown[]) => unknown>>;

  /** Throws CONFIG if the host lacks the library. */
  constructor() {
    try {
      const library = koffi.load(LIBRARY);
      const entries = Object.entries(PROTOTYPES).map(([name, prototype]) => [name, library.func(prototype)]);
      this.functions = Object.fromEntries(entries) as Gssapi['functions'];
    } catch (cause) {
      const remedy =
        'install libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (RHEL, Fedora), or remove the key';
      const message = `zookeeper.kerberos needs the MIT Kerberos library ${LIBRARY}: ${remedy}. ${(cause as Error).message}`;
      throw new TepuiError('CONFIG', message, { cause });
    }
  }

  /** Returns `default_realm` of krb5.conf, or null. It frees nothing, so call it once. Throws CONFIG. */
  defaultRealm(): string | null {
    const context: Handle = [null];
    const code = this.functions.initKrb5(context);
    if (code !== 0) {
      const reason = String(this.functions.krb5Message(null, code));
      throw new TepuiError('CONFIG', `zookeeper.kerberos: correct the host's krb5.conf: ${reason}`);
    }
    const realm: [string | null] = [null];
    return this.functions.defaultRealm(context[0], realm) === 0 ? realm[0] : null;
  }

  /** Opens the keytab anew, so that a replaced file takes effect, and calls `use` with the service's credential. */
  withCredential<T>({ keytab, principal, replayCache }: KerberosService, use: (credential: unknown) => T): T {
    const [name, credential]: [Handle, Handle] = [[null], [null]];
    const elements = [
      { key: 'keytab', value: `FILE:${keytab}` },
      { key: 'rcache', value: replayCache === null ? 'none:' : `file2:${replayCache}` },
    ];
    try {
      if (principal !== undefined)
        this.call('importName', input(Buffer.from(principal)), input(PRINCIPAL_NAME), name);
      const mechanisms = { count: 1, elements: input(KERBEROS_V5) };
      const store = { count: elements.length, elements };
      this.call('acquireCredential', name[0], 0, mechanisms, ACCEPT_ONLY, store, credential, null, null);
      return use(credential[0]);
    } finally {
      this.functions.releaseCredential([0], credential);
      this.functions.releaseName([0], name);
    }
  }

  /** Verifies a client's first token, and signs `message` for that client. */
  accept(
    credential: unknown,
    token: Uint8Array,
    message: Uint8Array,
  ): Readonly<Record<'client' | 'proof' | 'signed' | 'context', Buffer>> {
    const [context, name]: [Handle, Handle] = [[null], [null]];
    try {
      const proof = this.output((out) =>
        this.call('accept', context, credential, input(token), null, name, null, out, null, null, null),
      );
      return {
        proof,
        client: this.output((out) => this.call('displayName', name[0], out, null)),
        signed: this.output((out) => this.call('wrap', context[0], 0, 0, input(message), null, out)),
        context: this.output((out) => this.call('exportContext', context, out)),
      };
    } finally {
      this.functions.releaseName([0], name);
      this.functions.releaseContext([0], context, null);
    }
  }

  /** Verifies a signed message with a context from `accept`, and returns its content. */
  unwrap(exported: Uint8Array, token: Uint8Array): Buffer {
    const context: Handle = [null];
    try {
      this.call('importContext', input(exported), context);
      return this.output((out) => this.call('unwrap', context[0], input(token), out, null, null));
    } finally {
      this.functions.releaseContext([0], context, null);
    }
  }

  /** Throws for every status but "complete". That includes "continue needed", since Kerberos needs only one token. */
  private call(name: Call, ...args: unknown[]): void {
    const minor: [number] = [0];
    const major = Number(this.functions[name](minor, ...args));
    if (major === 0) return;
    const detail = minor[0] === 0 ? '' : this.statusText(minor[0], MINOR_STATUS);
    // The library gives a number even to the minor status 0, and describes it as "Success".
    const text = detail === '' || detail === 'Success' ? this.statusText(major, MAJOR_STATUS) : detail;
    throw new GssError(text, minor[0]);
  }

  private statusText(code: number, type: number): string {
    return this.output((out) => this.functions.displayStatus([0], code, type, null, [0], out)).toString();
  }

  /** Copies and frees the buffer that `fill` gets from the library. */
  private output(fill: (out: OutputBuffer) => unknown): Buffer {
    const out: OutputBuffer = { length: 0, value: null };
    try {
      fill(out);
      const length = Number(out.length);
      return Buffer.from(length === 0 ? [] : (koffi.decode(out.value, 'uint8', length) as Uint8Array));
    } finally {
      this.functions.releaseBuffer([0], out);
    }
  }
}

function input(bytes: Uint8Array): { length: number; value: Uint8Array } {
  return { length: bytes.length, value: bytes };
}
