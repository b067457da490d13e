import { Card } from './page.js';

/** The keys of a spec as dotted paths, with their values as JSON. Empty lists and maps are left out. */
export function flatten(value: unknown, path = ''): [string, string][] {
  if (typeof value !== 'object' || value === null) return [[path, JSON.stringify(value)]];
  if (Array.isArray(value) && value.length > 0 && value.every((item) => typeof item !== 'object'))
    return [[path, JSON.stringify(value)]];
  return Object.entries(value).flatMap(([key, inner]) =>
    flatten(inner, path === '' ? key : `${path}.${key}`),
  );
}

export function Spec({ json }: { json: string }) {
  return (
    <Card flush title="Spec" aside={<span class="muted">with its defaults filled in</span>}>
      <pre class="code tall" role="region" aria-label="Spec as JSON" tabIndex={0}>
        {JSON.stringify(JSON.parse(json), null, 2)}
      </pre>
    </Card>
  );
}
