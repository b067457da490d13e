// Reads Container Device Interface (CDI) specs, in which a vendor says what a container needs to use a device.
import fs from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import { z } from 'zod';
import { parseWith } from '../../../base/documents/index.js';

export interface DeviceNode {
  readonly path: string;
  readonly hostPath?: string | undefined;
  readonly permissions?: string | undefined;
  readonly fileMode?: number | undefined;
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
}

/** A spec's `containerEdits`: what to add to a container's configuration. */
export interface CdiEdits {
  readonly env: readonly string[];
  readonly deviceNodes: readonly DeviceNode[];
  readonly mounts: readonly {
    readonly hostPath: string;
    readonly containerPath: string;
    readonly type?: string | undefined;
    readonly options: readonly string[];
  }[];
  readonly hooks: readonly {
    readonly hookName: string;
    readonly path: string;
    readonly args: readonly string[];
    readonly env: readonly string[];
    readonly timeout?: number | undefined;
  }[];
  readonly additionalGids: readonly number[];
}

export interface CdiDevice {
  readonly file: string;
  /** The vendor and class, such as `nvidia.com/gpu`. */
  readonly kind: string;
  readonly name: string;
  readonly own: CdiEdits;
  /** The edits that apply to all devices of the spec file. Those devices share this object. */
  readonly shared: CdiEdits;
}

export interface CdiSpecs {
  readonly devices: readonly CdiDevice[];
  readonly invalid: readonly { readonly text: string; readonly fault: string }[];
}

const listOf = <T>(item: z.ZodType<T>): z.ZodType<T[]> =>
  z
    .array(item)
    .nullish()
    .transform((list) => list ?? []);
const absolute = z.string().startsWith('/');
const whole = z.int().min(0);
const variables = listOf(z.string().regex(/^[^=]+=/, 'must be NAME=VALUE'));
const edits = z
  .object({
    env: variables,
    deviceNodes: listOf(
      z.object({
        path: absolute,
        hostPath: absolute.optional(),
        permissions: z
          .string()
          .regex(/^([rwm]*|none)$/)
          .optional(),
        fileMode: whole.optional(),
        uid: whole.optional(),
        gid: whole.optional(),
      }),
    ),
    mounts: listOf(
      z.object({
        hostPath: z.string(),
        containerPath: absolute,
        type: z.string().optional(),
        options: listOf(z.string()),
      }),
    ),
    hooks: listOf(
      z.object({
        hookName: z.enum([
          'prestart',
          'createRuntime',
          'createContainer',
          'startContainer',
          'poststart',
          'poststop',
        ]),
        path: absolute,
        args: listOf(z.string()),
        env: variables,
        timeout: whole.optional(),
      }),
    ),
    additionalGids: listOf(whole),
  })
  .prefault({ env: [], deviceNodes: [], mounts: [], hooks: [], additionalGids: [] });
const specSchema = z.object({
  cdiVersion: z.string(),
  kind: z.string(),
  devices: z.array(z.object({ name: z.union([z.string(), whole.transform(String)]), containerEdits: edits })),
  containerEdits: edits,
});

/**
 * Reads all specs. A device in a later directory is listed first, and replaces an earlier directory's device of the
 * same name.
 */
export function readSpecs(directories: readonly string[]): CdiSpecs {
  const devices = new Map<string, CdiDevice>();
  const invalid: CdiSpecs['invalid'][number][] = [];
  for (const file of directories.toReversed().flatMap(specFilesIn)) {
    const text = fs.readFileSync(file, 'utf8');
    try {
      const { kind, devices: listed, containerEdits: shared } = parseWith(specSchema, parse(text));
      for (const { name, containerEdits: own } of listed)
        if (!devices.has(`${kind}=${name}`))
          devices.set(`${kind}=${name}`, { file, kind, name, own, shared });
    } catch (error) {
      const why = (error as Error).message.split('\n')[0];
      invalid.push({ text, fault: `the CDI spec ${file} is invalid (${why})` });
    }
  }
  return { devices: [...devices.values()], invalid };
}

function specFilesIn(directory: string): string[] {
  return (fs.existsSync(directory) ? fs.readdirSync(directory).sort() : [])
    .map((name) => path.join(directory, name))
    .filter(
      (file) =>
        /\.(json|yaml)$/.test(file) && fs.statSync(file, { throwIfNoEntry: false })?.isFile() === true,
    );
}
