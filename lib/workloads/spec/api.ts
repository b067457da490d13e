/** The key `api`, with which a service or job calls the masters. */
import { z } from 'zod';
import { line } from './fields.js';

/** The most policies in `api.policies`, which is as many as a token may name. */
const MOST_POLICIES = 100;

export const api = z
  .strictObject({
    principal: line
      .max(200)
      .optional()
      .describe(
        'The principal that the tasks act as. It must be your own, unless you may impersonate. Without one, the tasks get no token.',
      ),
    policies: z
      .array(line.max(200))
      .max(MOST_POLICIES)
      .optional()
      .describe(
        "The token's policies. The policies that are bound to the principal apply too. You must have all rights of both.",
      ),
    generation: z
      .number()
      .int()
      .min(1)
      .optional()
      .describe(
        "Set by the masters: how often the tokens of the principal's tasks had been revoked when the spec was applied.",
      ),
  })
  .optional()
  .describe(
    'Lets the tasks call the masters. They get `TEPUI_MASTERS`, `TEPUI_TLS_CA` and `TEPUI_TOKEN`, which the clients and `tepui` read. A token ends with its task.',
  );

type Refuse = (path: readonly string[], message: string) => void;

interface ApiUser {
  readonly api?: z.output<typeof api>;
  readonly internal?: boolean | undefined;
}

export function checkApi({ api, internal }: ApiUser, network: string, refuse: Refuse): void {
  if (api === undefined) return;
  if (api.principal === undefined && api.policies !== undefined)
    refuse(['api', 'policies'], 'need a principal, such as the one that `tepui whoami` shows');
  if (network === 'none' || internal === true)
    refuse(
      ['api'],
      `does not go with ${internal === true ? 'internal' : 'network: none'}, which keeps the tasks from the masters: remove one`,
    );
}
