/** Traefik reads its labels from Docker, so they route nothing in Tepui. This pass suggests `lb` keys that replace them. */
import type { ComposeFrame, ComposeWorkload } from './frame.js';
import { middlewareAdvice, type MiddlewareAdvice } from './traefik-middlewares.js';
import { isEnginePath } from './volumes/agent-paths.js';

/** A service's labels by their names in lower case, as Traefik reads them. */
type Labels = ReadonlyMap<string, string>;

interface Route {
  readonly port: string;
  readonly hosts: readonly string[];
  readonly path: string | undefined;
  readonly isSecure: boolean;
  /** Whether Traefik would order the route's certificate through ACME. */
  readonly isAcme: boolean;
  readonly http2: boolean;
}

const MOST_ROUTERS = 20;

export function explainTraefikLabels(frame: ComposeFrame): void {
  const workloads = [...frame.workloads.values()];
  // A project that binds Docker's socket is refused and shows no notes, so the advice must then be an error.
  const isRefused = workloads.some(({ service }) =>
    service.volumes?.some(({ type, source }) => type === 'bind' && isEnginePath(source!)),
  );
  // One service may define a middleware that another uses.
  const advise = middlewareAdvice(workloads.flatMap((one) => [...labelsOf(one).keys()]));
  for (const workload of workloads) {
    const { service, overrides, at } = workload;
    const labels = labelsOf(workload);
    if ('ports' in overrides || labels.get('traefik.enable') === 'false') continue;
    const advice = adviceFor(workload, labels, advise(labels));
    if (advice === '') continue;
    const key = service.deploy?.labels === undefined ? [...at, 'labels'] : [...at, 'deploy', 'labels'];
    const text = `Traefik's labels route nothing without Docker. ${advice}`;
    if (isRefused) frame.error(key, text);
    else frame.notes.push(`${workload.name}: ${text}`);
  }
}

function labelsOf({ service }: ComposeWorkload): Labels {
  const all = Object.entries({ ...service.labels, ...service.deploy?.labels });
  return new Map(all.map(([name, value]) => [name.toLowerCase(), value]));
}

function adviceFor(workload: ComposeWorkload, labels: Labels, middlewares: MiddlewareAdvice): string {
  const names = [...labels.keys()];
  const routers = names.flatMap((name) => /^(traefik\.http\.routers\.[^.]+)\.rule$/.exec(name)?.[1] ?? []);
  const routes = new Map<string, Route>();
  const untranslated = [
    ...middlewares.untranslated,
    ...names.filter((name) => /^traefik\.(?:tcp\.routers\.[^.]+|frontend)\.rule$/.test(name)),
  ];
  for (const router of routers.slice(0, MOST_ROUTERS)) {
    const route = parseRouter(workload, labels, router);
    // Merge routers with the same hosts and path, since files often have one for HTTP and one for HTTPS.
    const key = JSON.stringify([route?.hosts, route?.path]);
    if (route === undefined) untranslated.push(`${router}.rule`);
    else if (routes.get(key)?.isSecure !== true) routes.set(key, route);
  }
  const secret = `${workload.name}-tls`;
  const ports = [...routes.values()].map((route, i) => portText(route, i, secret));
  const sentences: string[] = [];
  if (ports.length > 0)
    sentences.push(
      `Add \`x-tepui: {ports: [${ports.join(', ')}]}\` to the service, and run \`tepui install lb\``,
    );
  if ([...routes.values()].some(({ isAcme }) => isAcme))
    sentences.push('An admin names the account for certificates with `tepui acme configure`');
  if ([...routes.values()].some(({ isSecure, isAcme }) => isSecure && !isAcme))
    sentences.push(`Store the certificate with its key by \`tepui secrets set ${secret}\``);
  if (middlewares.keys.length > 0)
    sentences.push(
      `To replace its middlewares, add ${middlewares.keys.join(', ')}; see docs/guides/routes.md`,
    );
  if (untranslated.length > 0)
    sentences.push(
      `\`lb\` has no direct equivalent of ${untranslated.slice(0, MOST_ROUTERS).join(', ')}; see docs/guides/find-services.md`,
    );
  return sentences.join('. ');
}

/** Translates a Traefik router to a route. Returns undefined unless its rule has only hosts, a path prefix, or both. */
function parseRouter({ service }: ComposeWorkload, labels: Labels, router: string): Route | undefined {
  const hosts: string[] = [];
  let path: string | undefined;
  const shape = labels
    .get(`${router}.rule`)!
    .replaceAll(/\s/g, '')
    .replaceAll(/(Host|PathPrefix)\(([^()]*)\)/g, (_, matcher: string, list: string) => {
      const values = list.replaceAll(/[`"]/g, '').split(',');
      if (matcher === 'Host') hosts.push(...values);
      else path = values[0];
      return matcher === 'Host' ? 'H' : 'P'.repeat(values.length);
    })
    .replace(/^H(?:\|\|H)*$|\(H(?:\|\|H)*\)/, 'H');
  if (!['H', 'P', 'H&&P', 'P&&H'].includes(shape)) return undefined;
  const backend = labels
    .get(`${router}.service`)
    ?.toLowerCase()
    .replace(/@(?:docker|swarm)$/, '');
  // A backend of another provider has no equivalent. An example is api@internal, Traefik's own dashboard.
  if (backend?.includes('@')) return undefined;
  const port =
    labels.get(`traefik.http.services.${backend}.loadbalancer.server.port`) ??
    [...labels].find(([name]) => /^traefik\.http\..*\.server\.port$/.test(name))?.[1] ??
    String(service.ports?.[0]?.target ?? service.expose?.[0]?.split('/')[0] ?? 'PORT');
  const isSecure =
    [...labels].some(([name, value]) => name.startsWith(`${router}.tls`) && value !== 'false') ||
    /websecure|https/.test(labels.get(`${router}.entrypoints`) ?? '');
  const http2 = [...labels].some(
    ([name, value]) =>
      name.endsWith('.server.scheme') &&
      value === 'h2c' &&
      (backend === undefined || name.includes(`.services.${backend}.`)),
  );
  const isAcme = labels.has(`${router}.tls.certresolver`) && hosts.length > 0;
  return { port, hosts, path, http2, isSecure: isSecure && hosts.length > 0, isAcme };
}

function portText(
  { port, hosts, path, http2, isSecure, isAcme }: Route,
  index: number,
  secret: string,
): string {
  const keys = [
    ...(hosts.length > 0 ? [`hosts: [${hosts.join(', ')}]`] : []),
    ...(path === undefined ? [] : [`path: ${path}`]),
    ...(http2 ? ['http2: true'] : []),
    ...(isSecure ? [isAcme ? 'acme: true' : `certificate: ${secret}`] : []),
  ];
  return `{name: http${index === 0 ? '' : `-${index + 1}`}, containerPort: ${port}, lb: {${keys.join(', ')}}}`;
}
