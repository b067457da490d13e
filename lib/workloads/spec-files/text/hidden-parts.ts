import { isMap, isScalar, isSeq, parseDocument } from 'yaml';
import { isHiddenValue } from '../../display/index.js';

/** Splits a spec's YAML into parts that alternate between plain text and values that may be secret, which the UI masks. */
export function splitAtHiddenValues(yaml: string): string[] {
  const splits = [0];
  const visit = (node: unknown, key: string, list?: readonly unknown[]): void => {
    if (isMap(node)) for (const pair of node.items) visit(pair.value, `${key}.${String(pair.key)}`);
    else if (isSeq(node)) {
      const values = node.items.map((item) => (isScalar(item) ? item.value : null));
      for (const item of node.items) visit(item, key, values);
    } else if (isScalar(node) && isHiddenValue(key, list ?? node.value)) {
      const [start, end] = node.range!;
      splits.push(start, yaml[end - 1] === '\n' ? end - 1 : end);
    }
  };
  visit(parseDocument(yaml, { uniqueKeys: false }).contents, '');
  return splits.map((end, i) => yaml.slice(end, splits[i + 1]));
}
