'use strict';
// Writes the TypeScript types and enum tables of protos/mesos into lib/wire/mesos/generated. The build runs this first.
const { existsSync, mkdirSync, readFileSync, writeFileSync } = require('node:fs');
const path = require('node:path');
const { Enum, Root, Type } = require('protobufjs');

/** @typedef {import('protobufjs').Field} Field */
/** @typedef {import('protobufjs').Namespace} Namespace */

const PROTOS = path.join(__dirname, '..', 'protos');
const OUTPUT = path.join(__dirname, '..', 'lib', 'wire', 'mesos', 'generated');
const ENTRY_FILES = ['scheduler', 'executor', 'master', 'agent'].map((api) => `mesos/v1/${api}/${api}.proto`);
const HEADER = '// Generated from protos/mesos by bin/generate-types.js. Do not edit.\n';

/** Messages whose `type` names the field that is set. They become discriminated unions. */
const UNIONS = new Set(['Call', 'Event', 'Response']);
/** Fields of those messages that may be absent although `type` names them. */
const OPTIONAL_BODIES = new Set(['revive', 'suppress', 'get_containers', 'prune_images']);

/** 64-bit integers are decimal strings: nanoseconds since 1970 do not fit a number. Other scalars are numbers. */
const SCALARS = { string: 'string', bool: 'boolean', bytes: 'Uint8Array', int64: 'string', uint64: 'string' };

/** @param {Namespace | Type | Enum} node @returns {node is Type | Enum} */
function isDefinition(node) {
  return node instanceof Type || node instanceof Enum;
}

/** `Offer.Operation.Type` is `OfferOperationType`. @param {Type | Enum} definition @returns {string} */
function nameOf({ name, parent }) {
  return isDefinition(parent) ? nameOf(parent) + name : name;
}

/** The last part of the package, or `mesos` for `mesos.v1`. @param {Type | Enum} definition @returns {string} */
function moduleOf({ parent }) {
  if (isDefinition(parent)) return moduleOf(parent);
  return parent.name === 'v1' ? 'mesos' : parent.name;
}

/** @param {Namespace} namespace @returns {(Type | Enum)[]} */
function definitionsIn(namespace) {
  return (namespace.nestedArray ?? []).flatMap((node) => [
    ...(isDefinition(node) ? [node] : []),
    ...definitionsIn(node),
  ]);
}

/** @param {{ comment: string | null }} node @param {string} indent */
function comment(node, indent = '') {
  // The lines that divide a schema into sections describe no definition.
  return node.comment && !node.comment.startsWith('--')
    ? `${indent}/** ${node.comment.replaceAll('\n', ' ')} */\n`
    : '';
}

/** @param {Field} field */
function typeOf({ resolvedType, type, parent, map, repeated }) {
  let name = SCALARS[type] ?? 'number';
  if (resolvedType !== null) {
    const prefix = moduleOf(resolvedType) === moduleOf(parent) ? '' : `${moduleOf(resolvedType)}.`;
    name = prefix + nameOf(resolvedType);
  }
  return map ? `Readonly<Record<string, ${name}>>` : repeated ? `readonly ${name}[]` : name;
}

/** @param {Field} field @param {boolean} required */
function property(field, required = field.required) {
  return `readonly ${field.name}${required ? '' : '?'}: ${typeOf(field)}`;
}

/** @param {Field[]} fields */
function members(fields) {
  return `{\n${fields.map((field) => `${comment(field, '  ')}  ${property(field)};\n`).join('')}}`;
}

/** @param {Type} type */
function union(type) {
  const names = Object.keys(type.fields.type.resolvedType.values);
  const variants = names.map((name) => {
    const body = type.fields[name.toLowerCase()];
    const second = body === undefined ? '' : `; ${property(body, !OPTIONAL_BODIES.has(body.name))}`;
    return `\n  | { readonly type: '${name}'${second} }`;
  });
  const common = type.fieldsArray.filter(
    ({ name }) => name !== 'type' && !names.includes(name.toUpperCase()),
  );
  return common.length === 0 ? variants.join('') : `${members(common)} & (${variants.join('')}\n)`;
}

/** @param {Type | Enum} definition */
function declaration(definition) {
  const name = nameOf(definition);
  if (definition instanceof Enum) {
    return `export type ${name} = ${Object.keys(definition.values)
      .map((value) => `'${value}'`)
      .join(' | ')};`;
  }
  if (UNIONS.has(name)) return `export type ${name} = ${union(definition)};`;
  if (definition.fieldsArray.length === 0) return `export type ${name} = object;`;
  return `export interface ${name} ${members(definition.fieldsArray)}`;
}

/** @param {string} name @param {(Type | Enum)[]} definitions */
function typesModule(name, definitions) {
  const names = definitions.map(nameOf);
  const twice = names.find((each, index) => names.indexOf(each) !== index);
  if (twice !== undefined) throw new Error(`two definitions of protos/mesos would both be named ${twice}`);
  const used = definitions.flatMap(({ fieldsArray = [] }) =>
    fieldsArray.flatMap(({ resolvedType }) => resolvedType ?? []),
  );
  const imports = [...new Set(used.map(moduleOf))]
    .filter((other) => other !== name)
    .map((other) => `import type * as ${other} from './${other}.js';\n`);
  return imports.join('') + definitions.map((each) => `\n${comment(each)}${declaration(each)}\n`).join('');
}

/** `TaskStatus.Reason` gives the table `TASK_STATUS_REASON_NUMBERS`. @param {Enum} definition */
function numbersTable(definition) {
  const name = nameOf(definition)
    .replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_')
    .toUpperCase();
  return `\nexport const ${name}_NUMBERS = ${JSON.stringify(definition.values)} as const;\n`;
}

/** A file that has not changed keeps its time, so that the compiler has nothing to do. @param {string} name @param {string} body */
function write(name, body) {
  const file = path.join(OUTPUT, `${name}.ts`);
  if (!existsSync(file) || readFileSync(file, 'utf8') !== HEADER + body) writeFileSync(file, HEADER + body);
}

function generate() {
  const root = new Root();
  root.resolvePath = (_importer, file) => path.join(PROTOS, file);
  root.loadSync(ENTRY_FILES, { keepCase: true, alternateCommentMode: true }).resolveAll();
  const definitions = definitionsIn(root);
  mkdirSync(OUTPUT, { recursive: true });
  for (const name of new Set(definitions.map(moduleOf))) {
    write(
      name,
      typesModule(
        name,
        definitions.filter((each) => moduleOf(each) === name),
      ),
    );
  }
  const enums = definitions.filter((each) => each instanceof Enum && moduleOf(each) === 'mesos');
  write('numbers', enums.map(numbersTable).join(''));
}

generate();
