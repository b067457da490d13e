/** Steps whose output is stored as a secret. */
import { createHash } from 'node:crypto';
import { TepuiError } from '../../base/index.js';
import type { Operator } from '../../client/index.js';
import { generatedSecret } from '../../packages/index.js';
import { authService, secretName, secretsService } from '../../wire/index.js';
import type { ClientFlags, Context } from '../context.js';
import { EXIT } from '../exit.js';
import { beyondAuthor, type Installed } from './author.js';
import { storeSecret, storedSecrets } from './credentials.js';

const MAX_OUTPUT_BYTES = 512 * 1024;

export interface SecretFlags extends ClientFlags {
  readonly secret?: string;
  readonly yes?: boolean;
}

/** Throws unless the caller may write that secret, so that the step does not run in vain. */
export async function chooseSecret(
  { flags }: Context<SecretFlags>,
  operator: Operator,
  { installation, author }: Installed,
  key: string,
  args: readonly string[],
): Promise<string> {
  if (args.length !== 1)
    throw new TepuiError('USAGE', 'the command takes exactly one name; put --secret before any --');
  if (author !== null && flags.secret === undefined)
    throw beyondAuthor(author, 'choose a secret to write', 'Name one with --secret');
  const secret = secretName(
    flags.secret ?? generatedSecret(installation.name, `${key}/${args[0]}`),
    'the name of the secret, which --secret sets,',
  );
  if (installation.generatedSecrets?.includes(secret))
    throw new TepuiError('USAGE', `${installation.name} itself uses ${secret}; choose another --secret`);
  const { mode, answers } = await operator.invoke(authService.methods.whoAmI, {
    questions: [{ action: 'secret.write', target: { secret } }],
  });
  if (mode === 'enforce' && answers[0] !== true)
    throw new TepuiError(
      'PERMISSION_DENIED',
      `you lack secret.write for ${secret}; name a secret of your team with --secret`,
    );
  return secret;
}

/** False if the caller can see no such secret. */
async function mayDiffer(operator: Operator, name: string, value: string): Promise<boolean> {
  const sha256 = createHash('sha256').update(value).digest();
  const reply = await operator
    .invoke(secretsService.methods.compareSecret, { name, sha256 })
    .catch(ignoreDenial);
  if (reply !== undefined) return reply.updated_ms > 0 && !reply.equal;
  return (await storedSecrets(operator).catch(ignoreDenial))?.has(name) === true;
}

function ignoreDenial(error: unknown): undefined {
  if (!(error instanceof TepuiError && error.code === 'PERMISSION_DENIED')) throw error;
}

/** Returns the exit code of `run`. If that succeeds, its output without the last newline becomes the secret. */
export async function storeOutput(
  context: Context<SecretFlags>,
  operator: Operator,
  secret: string,
  run: (io: Context['io']) => Promise<number>,
): Promise<number> {
  let output = Buffer.alloc(0);
  const outBytes = (bytes: Uint8Array): void => {
    output = Buffer.concat([output, bytes]);
    if (output.length > MAX_OUTPUT_BYTES)
      throw new TepuiError(
        'USAGE',
        "the package's command printed more than the 512 KiB that a secret holds",
      );
  };
  const code = await run({ ...context.io, outBytes });
  if (code !== EXIT.done) return code;
  const value = output.toString().replace(/\n$/, '');
  const { flags } = context;
  if (flags.secret !== undefined && flags.yes !== true && (await mayDiffer(operator, secret, value)))
    throw new TepuiError(
      'USAGE',
      `the command has run, but the secret ${secret} exists and was kept. Repeat it with another --secret, or with --yes to replace the value`,
    );
  await storeSecret(operator, secret, value);
  context.print({ secret }, () => `Stored the secret ${secret}.\n`);
  return code;
}
