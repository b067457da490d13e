// What both refuse, with what we say.
import { web } from './key-cases.js';
import type { Case } from './project-cases.js';

function refused(one: Case | string, refusal: RegExp): Case & { readonly refusal: RegExp } {
  return { ...(typeof one === 'string' ? web(one) : one), refusal };
}

function file(text: string, others: Record<string, string> = {}): Case {
  return { files: { 'compose.yaml': text, ...others } };
}

export const REFUSED_CASES: Readonly<Record<string, Case & { readonly refusal: RegExp }>> = {
  'an empty file': refused(file('# nothing\n'), /^compose.yaml: is empty/),
  'a list': refused(file('- a'), /line 1: must be a section/),
  'the first format': refused(file('web: {image: x}'), /Indent the services under/),
  'an unknown key': refused(
    'enviroment: []',
    /line 4: services.web: unknown key "enviroment": write environment$/,
  ),
  'a repeated key': refused('image: again', /line 4: this key appears twice/),
  'a bad service name': refused(file('services: {a b: {image: x}}'), /a name has only letters/),
  'a bad project name': refused(
    { ...web(''), projectName: 'My.Shop' },
    /^--project-name: "My.Shop" must have only/,
  ),
  'a service without an image': refused(file('services: {web: {user: a}}'), /needs an `image` or a `build`/),
  'a required variable': refused(
    'user: ${WHO:?say who}',
    /line 4: services.web.user: needs the variable WHO, which is not set: say who/,
  ),
  'a required variable in .env': refused(
    file('services: {a: {image: x}}', { '.env': '\nA=${B?}' }),
    /^.env: line 2: A needs the variable B/,
  ),
  'an open ${': refused('user: ${A', /none of \$\{NAME\}/),
  "a shell's substitution": refused('user: ${A/b/c}', /Write \$\$/),
  'an open quote in a command': refused(`command: a "b`, /has no closing "/),
  'a bracket in a command': refused('command: a (b)', /outside quotes/),
  'a port over 65535': refused('ports: ["65536:80"]', /with ports up to 65535/),
  'port ranges of different lengths': refused('ports: ["1-3:1-2"]', /different lengths/),
  'a host name in a port': refused('ports: ["localhost:80:80"]', /must begin with an IP address/),
  'an unknown protocol': refused('ports: [80/http]', /must end with \/tcp/),
  'a mount with an empty part': refused('volumes: [":/a"]', /no part empty/),
  'a bind without a source': refused('volumes: [{type: bind, target: /a}]', /a bind needs a source/),
  'a mount on a tmpfs': refused('tmpfs: /a\nvolumes: [/a]', /line 5: .* is in `tmpfs` already/),
  'an undefined volume': refused('volumes: ["data:/a"]', /data is not defined.* or write .\/data for a path/),
  'an undefined network': refused('networks: [back]', /back is not defined/),
  'an undefined secret': refused('secrets: [key]', /key is not defined/),
  'a secret with two sources': refused(
    web('secrets: [a]', 'secrets: {a: {file: a, environment: A}}'),
    /has both file and environment/,
  ),
  'a config without a source': refused(
    web('configs: [a]', 'configs: {a: {name: a}}'),
    /needs file, environment, content or/,
  ),
  'an external volume with a driver': refused(
    web('volumes: ["aa:/a"]', 'volumes: {aa: {external: true, driver: x}}'),
    /has only a name/,
  ),
  'network_mode with networks': refused(
    'network_mode: host\nnetworks: [default]',
    /cannot go with network_mode/,
  ),
  'two numbers of replicas': refused('scale: 2\ndeploy: {replicas: 3}', /differs from deploy.replicas/),
  'replicas with a container_name': refused('container_name: one\nscale: 2', /cannot share one name/),
  'a duration without a unit': refused('stop_grace_period: 10', /such as 30s or 1m30s, not "10"/),
  'a bad size': refused('mem_limit: lots', /such as 512m/),
  'a test without CMD': refused('healthcheck: {test: [curl]}', /must begin with CMD/),
  'a space before the = of a variable': refused('environment: ["A = b"]', /no space before the =/),
  'a section among variables': refused('environment:\n- A: b', /line 5: .* must be text, not a section/),
  'an unknown dependency': refused('depends_on: [db]', /there is no service db/),
  'an inactive dependency': refused(
    web('depends_on: [db]', '  db: {image: x, profiles: [data]}'),
    /apply --profile data/,
  ),
  'a cycle of dependencies': refused(
    web('depends_on: [db]', '  db: {image: x, links: [web]}'),
    /cycle: web → db → web/,
  ),
  'a cycle of extends': refused(web('extends: db', '  db: {extends: web}'), /cycle: web → db → web/),
  'a cycle of extends through files': refused(
    file('services: {a: {extends: {file: b.yaml, service: b}}}', {
      'b.yaml': 'services: {b: {extends: {file: compose.yaml, service: a}}}',
    }),
    /cycle: a → b → a/,
  ),
  'extends of an unknown service': refused('extends: base', /this file has no service base/),
  'a cycle of includes': refused(
    file('include: [b.yaml]', { 'b.yaml': 'include: [compose.yaml]' }),
    /^b.yaml: line 1: .* compose.yaml → b.yaml → compose.yaml/,
  ),
  'a missing include': refused(file('include: [none.yaml]'), /line 1: include.0: none.yaml does not exist/),
  'a missing env_file': refused('env_file: app.env', /line 4: .* app.env does not exist/),
  'a missing --env-file': refused({ ...web(''), envFiles: ['none'] }, /^--env-file: none does not exist/),
  'an alias inside its anchor': refused('x-a: &a {b: *a}', /inside its own anchor/),
  'a merge of a list': refused('x-a: &a [b]\n<<: *a', /<< merges sections only/),
};
