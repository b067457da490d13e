'use strict';
// Refuses retired words in identifiers and file names, two exported types with one name, and a second
// definition of a unit or a shared constant.
// Usage: `node bin/check-names.js [DIRECTORY]`.
const { existsSync, readFileSync, readdirSync } = require('node:fs');
const path = require('node:path');
const { parseSync, Visitor } = require('rolldown/utils');

/**
 * Each retired word, and the field's words for what it has meant.
 * @type {Record<string, string>}
 */
const RETIRED = {
  cut: 'flush, partition or truncate',
  desk: 'what it holds, such as a request queue',
  door: 'listener, port or connection',
  folder: 'directory',
  holder: 'supervisor or owner',
  judge: 'check or checker',
  keeper: 'what it does, such as monitor',
  lane: 'proposal queue',
  news: 'event, update or notice',
  office: 'leader loops or term',
  patience: 'timeout or deadline',
  room: 'capacity, space or module',
  standing: 'what it holds, such as state or candidacy',
  tenure: 'term',
  upkeep: 'autopilot',
  witness: 'vote file or observer',
};

/** Ordinary English that contains a retired word. */
const PHRASES = /\b(?:zoo keeper|power cuts?|cut off|cut short|lock holders?)\b/g;

/**
 * Released names: a pattern of identifiers, and a pattern of the files that may have them.
 * @type {[RegExp, RegExp][]}
 */
const RELEASED = [
  // Error codes, and names in the protos and the SDK.
  [/^(?:FOLDER_IN_USE|FOLDER_OCCUPIED|tail_cut|onTailCut|upkeep|set_upkeep|setUpkeep|UpkeepPolicy)$/, /./],
  [/^patienceMs$/, /\/(?:wire|client|master)\//],
  // `Volume.holder` and `Software.holders`, after which the platform names its own.
  [
    /holder/i,
    /^(?:lib\/(?:platform|interfaces|programs|workloads)\/|lib\/client\/operator\/named-volumes|test\/(?!.*\/agent\/))/,
  ],
  // Fields of `--json`.
  [
    /^(?:folder|lane)$/,
    /^(?:lib\/programs\/offline\/(?:log|recover|restore)|chaos\/(?:run|mutants\/main)\.)/,
  ],
  // Names of a table in snapshot files, of a field in stored records, and of the file in the fault `flip-witness`.
  [/^lanes$/, /^lib\/consensus\/state\/state\./],
  [/^seeksRoom$/, /^lib\/platform\/orchestrator\/volumes\//],
  [/^witness$/, /^(?:chaos\/faults\/directories|test\/sim\/node\/marks)\./],
];

const WORDS = Object.keys(RETIRED).join('|');
const RETIRED_WORD = new RegExp(`\\b(${WORDS})(?:s|es|d|ed|ment)?\\b`);
const MAY_HAVE_ONE = new RegExp(WORDS, 'i');

/**
 * @param {string} file
 * @param {string} name
 * @returns {string | undefined} what is wrong with the name
 */
function faultOf(file, name) {
  if (!MAY_HAVE_ONE.test(name)) return undefined;
  const words = name.replace(/([a-z\d])(?=[A-Z])|([A-Z])(?=[A-Z][a-z])/g, '$1$2 ').replace(/[^a-z]+/gi, ' ');
  const word = RETIRED_WORD.exec(words.toLowerCase().replace(PHRASES, ''))?.[1];
  if (word === undefined || RELEASED.some(([names, files]) => names.test(name) && files.test(file)))
    return undefined;
  return `${name} has the retired word "${word}"; write ${RETIRED[word]}`;
}

/**
 * @param {string} file
 * @param {string} text
 * @returns {string[]} a line for the first use of each bad identifier
 */
function identifierFaults(file, text) {
  // Parsing is slow, and few files have a retired word at all.
  if (!(text.match(/\w+/g) ?? []).some((name) => faultOf(file, name) !== undefined)) return [];
  /** @type {Map<string, string>} */
  const faults = new Map();
  /** @param {{ type: string, name: string, start: number }} node */
  const visit = ({ type, name, start }) => {
    const fault = faultOf(file, type === 'PrivateIdentifier' ? `#${name}` : name);
    if (fault !== undefined && !faults.has(fault))
      faults.set(fault, `${file}:${text.slice(0, start).split('\n').length}: ${fault}`);
  };
  new Visitor({ Identifier: visit, PrivateIdentifier: visit, JSXIdentifier: visit }).visit(
    parseSync(file, text).program,
  );
  return [...faults.values()];
}

/**
 * The file of each type that `lib` or `chaos` exports.
 * @type {Map<string, string>}
 */
const exportedTypes = new Map();

/**
 * Records the types that a file exports.
 * @param {string} file
 * @param {string} text
 * @returns {string[]} a line for each name that an earlier file exports too
 */
function addExportedTypes(file, text) {
  if (!/^(?:lib|chaos)\//.test(file)) return [];
  return [...text.matchAll(/^export (?:abstract )?(?:interface|type|class) (\w+)/gm)].flatMap(([, name]) => {
    const first = exportedTypes.get(name) ?? file;
    exportedTypes.set(name, first);
    return first === file ? [] : `${file}: ${name} is also a type of ${first}; give one a more specific name`;
  });
}

/** The files that define the units and the constants that modules share. */
const CONSTANT_FILES = ['lib/base/primitives/text/units.ts', 'lib/base/primitives/shared-constants.ts'];
const SHARED_CONSTANTS = new Set(
  CONSTANT_FILES.flatMap((file) =>
    [...readFileSync(path.join(__dirname, '..', file), 'utf8').matchAll(/^export const (\w+)/gm)].map(
      ([, name]) => name,
    ),
  ),
);
const OTHER_UNIT_NAME = /^(?:[KMG]I?B|(?:KIBI|MEBI|GIBI)BYTE|MINUTE|HOUR|DAY|WEEK)$/;

/**
 * @param {string} file
 * @param {string} text
 * @returns {string[]} a line for each unit or shared constant that a file of `lib` defines again
 */
function repeatedConstants(file, text) {
  if (!file.startsWith('lib/') || CONSTANT_FILES.includes(file)) return [];
  return [...text.matchAll(/\bconst ([A-Z_]+)(?:: number)? = [-\dA-Z]/g)]
    .filter(([, name]) => SHARED_CONSTANTS.has(name) || OTHER_UNIT_NAME.test(name))
    .map(([, name]) => `${file}: ${name} repeats a constant of lib/base/primitives; import that one`);
}

const root = process.argv[2] ?? path.join(__dirname, '..');
const files = ['bench', 'bin', 'chaos', 'examples', 'lib', 'test']
  .filter((directory) => existsSync(path.join(root, directory)))
  .flatMap((directory) =>
    readdirSync(path.join(root, directory), { recursive: true, encoding: 'utf8' }).map(
      (file) => `${directory}/${file}`,
    ),
  )
  .filter(
    (file) =>
      /\.(?:tsx?|[cm]?js)$/.test(file) && !/\/(?:generated|node_modules)\/|^bin\/check-names/.test(file),
  )
  .sort();

const faults = files.flatMap((file) => {
  const text = readFileSync(path.join(root, file), 'utf8');
  const inPath = file.split(/[/.]/).flatMap((name) => faultOf(file, name) ?? []);
  return [
    ...inPath.map((fault) => `${file}: ${fault}`),
    ...identifierFaults(file, text),
    ...addExportedTypes(file, text),
    ...repeatedConstants(file, text),
  ];
});
for (const fault of faults) console.error(fault);
process.exitCode = faults.length > 0 ? 1 : 0;
