// Policy files and Mesos's ACL files. Only the commands that need it load this, with its YAML and schema libraries.
import { stringify } from 'yaml';
import { z } from 'zod';
import {
  MESOS_ACL_KINDS,
  policyFault,
  type MesosAcls,
  type MesosEntity,
  type Policy,
} from '../../../protocol/auth/index.js';
import { TepuiError } from '../../../base/primitives/index.js';
import {
  PLAIN_ISSUES,
  coerce,
  isBlank,
  isRecord,
  keyed,
  problemsOf,
  readDocuments,
  shapeOf,
  type KeyPath,
  type Problem,
  type SourceDocument,
} from '../../../base/documents/index.js';

/** An empty list would restrict nothing, which nobody means by it. */
const list = z.array(z.string()).min(1).optional();

const POLICY = z.strictObject({
  name: z.string(),
  description: z.string().optional(),
  principals: z.array(z.string()).optional(),
  groups: z.array(z.string()).optional(),
  team: z.string().min(1).optional(),
  rules: z.array(
    z.strictObject({
      actions: z.array(z.string()),
      roles: list,
      users: list,
      frameworks: list,
      owners: list,
      names: list,
      secrets: list,
      paths: list,
      privileged: z.boolean().optional(),
      rootInImages: z.boolean().optional(),
    }),
  ),
});

const ENTITY = z.strictObject({
  type: z.enum(['SOME', 'ANY', 'NONE']).optional(),
  values: z.array(z.string()).optional(),
});
const ACL = z
  .record(z.string(), ENTITY)
  .refine(
    (acl) => 'principals' in acl && Object.keys(acl).length === 2,
    'must have `principals` and one kind of object',
  );
const ACLS = z.strictObject({
  permissive: z.boolean().default(true),
  ...Object.fromEntries(MESOS_ACL_KINDS.map((kind) => [kind, z.array(ACL).optional()])),
});

/** One policy in each YAML document. Throws USAGE with file and line. */
export function readPolicies(file: string): Policy[] {
  const documents = readDocuments(file, { code: 'USAGE', noun: 'policy file' });
  if (documents.length === 0) throw new TepuiError('USAGE', `${file} has no policy`);
  return documents.map((document) => {
    const blank = blankRestriction(document.content);
    if (blank !== null)
      refuse(document, [
        { path: blank, text: 'has no value; give it one, or remove it to restrict nothing' },
      ]);
    const policy = parse(POLICY, document) as Policy;
    const fault = policyFault(policy);
    return fault === null ? policy : refuse(document, [fault]);
  });
}

/** Throws USAGE with file and line. */
export function readMesosAcls(file: string): MesosAcls {
  const [document, second] = readDocuments(file, { code: 'USAGE', noun: 'ACL file' });
  if (document === undefined || second !== undefined)
    throw new TepuiError('USAGE', `${file} must hold one JSON object, as for Mesos's --acls`);
  const { permissive, ...kinds } = parse(ACLS, document);
  const lists = Object.entries(kinds as Record<string, z.infer<typeof ACL>[]>).map(([kind, acls]) => {
    const entries = acls.map(({ principals, ...object }) => ({
      principals: entityOf(principals),
      objects: entityOf(Object.values(object)[0]),
    }));
    return [kind, entries] as const;
  });
  return { permissive, lists: new Map(lists) };
}

/** In the form that `readPolicies` reads. */
export function policiesYaml(policies: readonly Policy[]): string {
  const text = (policy: Policy): string =>
    stringify({ ...given(policy), rules: policy.rules.map(given) }, { aliasDuplicateObjects: false });
  return policies.map(text).join('---\n');
}

function given(fields: object): object {
  return Object.fromEntries(
    Object.entries(fields).filter(
      ([, value]) => value === true || (value !== undefined && (value as string).length > 0),
    ),
  );
}

function entityOf({ type = 'SOME', values = [] }: z.infer<typeof ENTITY> = {}): MesosEntity {
  return type === 'SOME' ? values : type;
}

/** Elsewhere a key without a value counts as absent. Here that would allow more than was meant. */
function blankRestriction(content: unknown): KeyPath | null {
  const rules = isRecord(content) && Array.isArray(content['rules']) ? (content['rules'] as unknown[]) : [];
  for (const [i, rule] of rules.entries()) {
    const key = isRecord(rule)
      ? Object.keys(rule).find((one) => isBlank(rule[one]) || rule[one] === '')
      : undefined;
    if (key !== undefined) return ['rules', i, key];
  }
  return null;
}

function parse<T extends z.ZodType>(schema: T, document: SourceDocument): z.output<T> {
  const shape = shapeOf(schema);
  const result = schema.safeParse(coerce(document.content, shape).value, PLAIN_ISSUES);
  return result.success ? result.data : refuse(document, problemsOf(result.error.issues, shape));
}

function refuse(document: SourceDocument, problems: readonly Problem[]): never {
  const located = problems
    .slice(0, 10)
    .map((one) => `line ${document.lineOf(one.at ?? one.path) ?? document.firstLine}: ${keyed(one)}`);
  throw new TepuiError('USAGE', `${document.name}: ${located.join('; ')}`);
}
