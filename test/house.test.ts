import { existsSync, readdirSync } from 'node:fs';
import { builtinModules } from 'node:module';
import { posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { filesBelow, type Import, importsOf, readSource, withoutComments } from './helpers/source-files.ts';

/**
 * The rules of the tree: imports point one way, cores are pure, files are named alike. A rule that the code outgrows is changed
 * here, in the open, together with the code.
 */
const ROOT = fileURLToPath(new URL('..', import.meta.url));
const FOLDERS = ['workflows', 'activities', 'services', 'dashboards', 'infra', 'test'];

const files = FOLDERS.flatMap((folder) => (existsSync(posix.join(ROOT, folder)) ? filesBelow(ROOT, folder) : []));
/** This file is left out: it has imports in its texts. */
const sources = files.filter((path) => /\.m?ts$/.test(path) && path !== 'test/house.test.ts');
const importsByFile = new Map(sources.map((path) => [path, importsOf(readSource(ROOT, path))]));

// ---- the layer of a file ----

type Layer = 'workflows' | 'activities' | 'core' | 'contract' | 'shell' | 'base' | 'dashboards' | 'infra' | 'test';

function layerOf(path: string): Layer {
  const [top, module, next] = path.split('/');
  if (top !== 'services') return top as Layer;
  if (module === 'base') return 'base';
  if (next === 'core') return 'core';
  return isContract(path) ? 'contract' : 'shell';
}

const moduleOf = (path: string): string => path.split('/').slice(0, 2).join('/');
const isContract = (path: string): boolean => /^services\/[^/]+\/(([a-z-]+-)?contract|contract-fields)\.ts$/.test(path);
const isClient = (path: string): boolean => /^services\/[^/]+\/client\.ts$/.test(path);
/** Declares metrics and runs nothing, so that dashboards and workflows can read it. */
const isMetrics = (path: string): boolean => /^services\/(?!base\/)[^/]+\/metrics\.ts$/.test(path);
const isPackage = (name: string): boolean => !name.startsWith('.');

/** A file of `base` is pure when it imports nothing but other pure files of `base`. */
const isPureBase = (path: string): boolean =>
  layerOf(path) === 'base' &&
  importsByFile
    .get(path)!
    .filter((each) => !each.typeOnly)
    .every(({ specifier }) => !isPackage(specifier) && isPureBase(resolve(path, specifier)));

const resolve = (from: string, specifier: string): string =>
  isPackage(specifier) ? specifier : posix.join(posix.dirname(from), specifier);

// ---- which way imports point ----

/** What a file may import: `target` is a path from the root, or the name of a package. */
type Rule = (target: string, from: string, each: Import) => boolean;

const core = (target: string): boolean => layerOf(target) === 'core';
const packages =
  (...names: string[]): Rule =>
  (target) =>
    names.some((name) => target === name || target.startsWith(`${name}/`));
const anyOf =
  (...rules: Rule[]): Rule =>
  (...args) =>
    rules.some((rule) => rule(...args));
const types =
  (rule: Rule): Rule =>
  (target, from, each) =>
    each.typeOnly && rule(target, from, each);

const sameTop: Rule = (target, from) => target.split('/')[0] === from.split('/')[0];
const sameModule: Rule = (target, from) => moduleOf(target) === moduleOf(from);
const base: Rule = (target) => layerOf(target) === 'base';
/** Fuxi's runner imports single files of `datasets`, so that it loads only what its task needs. */
const datasetsForFuxi: Rule = (target, from) => moduleOf(from) === 'services/fuxi' && moduleOf(target) === 'services/datasets';
/** Fuxi's runner loads only the driver that its connection needs. */
const driversForFuxi: Rule = (target, from) =>
  moduleOf(from) === 'services/fuxi' && /^services\/connections\/(databases|buckets)\.ts$/.test(target);
/** Fuxi's runner imports the mask itself, so that it does not load the clients of Kuafu and Nuwa. */
const maskForFuxi: Rule = (target, from) => moduleOf(from) === 'services/fuxi' && target === 'services/secrets/core/mask.ts';
/** The builds of apps choose their install steps as jobs do. */
const librariesForAce: Rule = (target, from) => moduleOf(from) === 'services/ace' && target.startsWith('services/libraries/core/');
/** A repair decides on the documents of Fuxi, the records of lineage and the runs of Shennong, so its core speaks in the terms of them all. */
const factsForRepair: Rule = (target, from) => moduleOf(from) === 'services/repair' && (core(target) || isContract(target));
const path =
  (name: string): Rule =>
  (target) =>
    target === name;

/** The layers of `infra`, from the top. A folder imports only those after it, also for types and lazily. Other files at its root come last. */
const INFRA_LAYERS = [
  ['manual', 'cli', 'with-cluster.ts', 'python', 'worker', 'gate', 'pages'],
  ['repository', 'operations', 'kept', 'pipelines', 'images'],
  ['hosts', 'backup', 'cluster', 'systemd'],
  ['roles', 'prometheus', 'postgres', 'temporal-server'],
  ['last-release', 'supervisor', 'connect', 'temporal', 'security', 'directory', 'setup', 'terminal', 'bin'],
];
const INFRA_UPWARD = INFRA_LAYERS.flat().reverse();

function pointsDown(target: string, from: string): boolean {
  const [lower, upper] = [target.split('/')[1]!, from.split('/')[1]!];
  // What hosts and the local launcher share belongs in a lower layer.
  return INFRA_UPWARD.indexOf(lower) <= INFRA_UPWARD.indexOf(upper) && !(upper === 'hosts' && lower === 'cluster');
}

/** Cores and contracts may only import packages that are pure and run in a workflow. */
const PURE_PACKAGES = packages('ignore', 'smol-toml', 'strip-json-comments', 'yaml', 'zod');

const MAY_IMPORT: Record<Layer, { own: Rule; packages: Rule }> = {
  workflows: {
    own: anyOf(sameTop, core, isContract, isMetrics, isPureBase, types(base), types(path('activities/index.ts'))),
    // @temporalio/common: what @temporalio/workflow is made of, and the only place of search attribute keys.
    packages: anyOf(packages('@temporalio/workflow', '@temporalio/common'), types(packages('@temporalio'))),
  },
  activities: { own: anyOf(sameTop, isClient, isContract, core, base), packages: () => true },
  core: {
    own: anyOf(
      coreOfModule,
      contractOfModule,
      librariesForAce,
      factsForRepair,
      isPureBase,
      types(base),
      (target, from, each) => datasetsForFuxi(target, from, each) && layerOf(target) !== 'shell',
    ),
    packages: PURE_PACKAGES,
  },
  // A contract is what others may know, workflows among them, so it is as pure as a core. It may speak in another contract's words.
  contract: {
    own: anyOf(isContract, coreOfModule, isPureBase, types(base)),
    packages: anyOf(PURE_PACKAGES, types(packages('node:stream', 'node:tls', '@duckdb/node-api'))),
  },
  // Every module answers its calls through Kuafu's server.
  shell: {
    own: anyOf(sameModule, datasetsForFuxi, driversForFuxi, maskForFuxi, isClient, isContract, base, path('services/kuafu/server.ts')),
    packages: () => true,
  },
  base: { own: base, packages: () => true },
  dashboards: {
    own: anyOf(sameTop, isMetrics, isContract, isPureBase, types(base)),
    // Node's own are for writing the files out.
    packages: (target) => target.startsWith('@grafana/') || target.startsWith('node:'),
  },
  infra: {
    own: (target, from) => (layerOf(target) === 'infra' ? pointsDown(target, from) : layerOf(target) !== 'test'),
    packages: () => true,
  },
  test: { own: () => true, packages: () => true },
};

function coreOfModule(target: string, from: string): boolean {
  return core(target) && moduleOf(target) === moduleOf(from);
}

function contractOfModule(target: string, from: string): boolean {
  return isContract(target) && moduleOf(target) === moduleOf(from);
}

function offences(): string[] {
  return sources.flatMap((from) =>
    importsByFile.get(from)!.flatMap((each) => {
      const rules = MAY_IMPORT[layerOf(from)];
      const target = resolve(from, each.specifier);
      const allowed = isPackage(each.specifier) ? rules.packages(target, from, each) : rules.own(target, from, each);
      return allowed ? [] : [`${from}:${each.line} (${layerOf(from)}) imports ${each.typeOnly ? 'types of ' : ''}${target}`];
    }),
  );
}

/** Each cycle as its chain of imports. Types are erased, and lazy imports run when all modules are loaded, so both may go in cycles. */
function cycles(): string[] {
  const seen = new Set<string>();
  const visit = (path: string, chain: readonly string[]): string[] => {
    if (chain.includes(path)) return [[...chain.slice(chain.indexOf(path)), path].join(' -> ')];
    if (seen.has(path)) return [];
    seen.add(path);
    const running = (importsByFile.get(path) ?? []).filter((each) => !each.typeOnly && !each.isLazy);
    return running.flatMap(({ specifier }) => visit(resolve(path, specifier), [...chain, path]));
  };
  return sources.flatMap((path) => visit(path, []));
}

describe('imports', () => {
  test('point one way', () => {
    expect(offences()).toEqual([]);
  });

  test.each([
    ['datasets', ['fuxi', 'odps']],
    ['oss', ['odps']],
  ])('of %s load nothing of %j', (lower, uppers) => {
    const upward = sources
      .filter((from) => moduleOf(from) === `services/${lower}`)
      .filter((from) =>
        importsByFile.get(from)!.some(({ specifier, typeOnly }) => !typeOnly && uppers.includes(resolve(from, specifier).split('/')[1]!)),
      );
    expect(upward).toEqual([]);
  });

  test('of fuxi reach odps only through the contracts of copies and relations', () => {
    const reached = sources
      .filter((from) => moduleOf(from) === 'services/fuxi')
      .flatMap((from) => importsByFile.get(from)!.map(({ specifier }) => resolve(from, specifier)))
      .filter((target) => moduleOf(target) === 'services/odps');
    expect([...new Set(reached)].sort()).toEqual(['services/odps/copies-contract.ts', 'services/odps/relations-contract.ts']);
  });

  test('form no cycle', () => {
    expect(cycles()).toEqual([]);
  });

  test('name files that are there, with their ending', () => {
    const missing = sources.flatMap((from) =>
      importsByFile
        .get(from)!
        // Published declarations name each other's values by the ending .js.
        .map((each) => (from.endsWith('.d.ts') ? { ...each, specifier: each.specifier.replace(/\.js$/, '.d.ts') } : each))
        .filter(({ specifier }) => !isPackage(specifier) && !existsSync(posix.join(ROOT, resolve(from, specifier))))
        .map(({ specifier, line }) => `${from}:${line} imports ${specifier}`),
    );
    expect(missing).toEqual([]);
  });

  test('name modules of Node by node:', () => {
    const bare = sources.flatMap((from) =>
      importsByFile
        .get(from)!
        .filter(({ specifier }) => !specifier.startsWith('node:') && builtinModules.includes(specifier))
        .map(({ specifier }) => `${from} imports ${specifier}`),
    );
    expect(bare).toEqual([]);
  });

  test.each([
    [`import { a } from '../b.ts';`, '../b.ts', false],
    [`import type { A } from '../b.ts';`, '../b.ts', true],
    [`import { type A } from '../b.ts';`, '../b.ts', false],
    [`import {\n  a,\n  b,\n} from '../b.ts';`, '../b.ts', false],
    [`export { a } from '../b.ts';`, '../b.ts', false],
    [`export type * from '../b.ts';`, '../b.ts', true],
    [`import '../b.ts';`, '../b.ts', false],
    [`const b = await import('../b.ts');`, '../b.ts', false],
    [`let b: import('../b.ts').B;`, '../b.ts', true],
  ])('are seen in whatever form: %j', (source, specifier, typeOnly) => {
    expect(importsOf(source)).toMatchObject([{ specifier, typeOnly, line: 1 }]);
  });

  test('are not seen in comments and text', () => {
    expect(importsOf(`// import { a } from 'b';\n/* import 'c' */\nconst text = "x"; export const from = 'd';`)).toEqual([]);
  });
});

test('each folder of infra has a layer, and its README lists them in order', () => {
  const folders = new Set(sources.flatMap((path) => /^infra\/(?!examples)([^/]+)\//.exec(path)?.[1] ?? []));
  expect([...folders].filter((folder) => !INFRA_UPWARD.includes(folder))).toEqual([]);
  const listed = [...readSource(ROOT, 'infra/README.md').matchAll(/^\|[^|]*\| \[?`([^`/]+)/gm)].map(([, name]) => name);
  expect(listed).toEqual(INFRA_LAYERS.flat());
});

test('declarations of metrics import only what is pure', () => {
  const isPure = (path: string, { typeOnly, specifier }: Import): boolean => typeOnly || isPureBase(resolve(path, specifier));
  const found = sources.filter(isMetrics).filter((path) => !importsByFile.get(path)!.every((each) => isPure(path, each)));
  expect(found).toEqual([]);
});

test('cores have no clock, no randomness, no waiting of their own', () => {
  const impure =
    /\b(async\b|await\b|Date\.now|new Date\(\)|Math\.random|performance\.|setTimeout|setInterval|setImmediate|process\.|Promise\.)/;
  const found = sources
    .filter((path) => layerOf(path) === 'core')
    .flatMap((path) =>
      withoutComments(readSource(ROOT, path))
        .split('\n')
        .flatMap((line, i) => (impure.test(line.replace(/(['"`])(?:\\.|(?!\1).)*\1/g, '')) ? [`${path}:${i + 1} ${line.trim()}`] : [])),
    );
  expect(found).toEqual([]);
});

test('keys are generated in one place, which avoids a deadlock of Node', () => {
  const generating = sources.filter((path) => !path.startsWith('test/') && /\bgenerateKeyPair(Sync)?\b/.test(readSource(ROOT, path)));
  expect(generating).toEqual(['services/zhongkui/keys/generate-key.ts']);
});

const product = sources.filter((path) => layerOf(path) !== 'test');
const codeByFile = new Map(product.map((path) => [path, withoutComments(readSource(ROOT, path))]));
const having = (pattern: RegExp): string[] => product.filter((path) => pattern.test(codeByFile.get(path)!)).sort();

describe('kinds and modes', () => {
  test('are derived from the fields of a source or target only at the border', () => {
    const probe =
      /'(sqlTable|task|prefix)' in |'(files|pattern|filePattern)' in input\b|'(files|pattern)' in source\b|'table' in (program\.)?to\b/;
    expect(having(probe)).toEqual([
      'services/fuxi/connections-contract.ts',
      'services/fuxi/core/document/for-each.ts',
      'services/fuxi/core/document/source-encoding.ts',
      'services/fuxi/inputs-contract.ts',
    ]);
  });

  test('are derived from `key` and `append` only by `modeOf`', () => {
    const field = /\b(load|destination|staged|target|to)[!?]?\.(append\b(?!\()|key (\? |&&|\|\||[!=]== undefined))/;
    const variable = /\bappend \? |\bkey \? 'merge|\bkey \|\| \(?append\b/;
    expect(having(field)).toEqual([]);
    expect(having(variable)).toEqual(['services/base/output-mode.ts']);
  });

  test('of tasks are no branches in the steps of a job', () => {
    const branch = /kind [!=]== '(mirror|export|extract|probe)'|\bisExport\(|\b(cacheKey|byKey)\b/;
    const steps = having(branch).filter((path) => /^workflows\/fuxi\/[^/]+$/.test(path));
    expect(steps).toEqual([]);
  });

  test('of tasks are reached through their lists', () => {
    const isOwnFile = (specifier: string): boolean => /\/kinds\/(?!index|task-kind|program-kind|program-facts)/.test(specifier);
    const importers = product
      .filter((from) => /^workflows\/fuxi\/[^/]+$/.test(from))
      .filter((from) => importsByFile.get(from)!.some(({ specifier }) => specifier.startsWith('./') && isOwnFile(specifier)));
    expect(importers).toEqual([]);
  });

  test('name a mirror only where its own fields are needed, and otherwise ask `publishedSchemaOf`', () => {
    expect(having(/\.kind [!=]== 'mirror'/)).toEqual([
      'activities/fuxi/plan/numbers-as-text.ts',
      'activities/fuxi/plan/plan-mirror.ts',
      'activities/fuxi/record/observe-program.ts',
      'activities/fuxi/repository/plan-probes.ts',
      'activities/fuxi/repository/planned-mirrors.ts',
      'services/fuxi/connections/prepare-connection.ts',
      'services/fuxi/core/document/features.ts',
      'services/fuxi/core/document/row-changes.ts',
      'services/fuxi/tubo/attempt-identity.ts',
    ]);
  });
});

describe('whether something has changed', () => {
  test('is decided by one comparison', () => {
    const comparers =
      /\/(program-hashes|cursor-code|finished-tasks|load-program|job-changes|compare-programs|task-inputs|input-versions|input-changes)\.ts$/;
    expect(product.filter((path) => comparers.test(path))).toEqual([]);
    expect(having(/\b(changedNames|isSameVersion|compareRecorded)/)).toEqual([]);
    expect(having(/\bPOLICIES\b/)).toEqual(['infra/manual/policies.ts', 'services/fuxi/core/record/policies.ts']);
  });

  test('has typed keys everywhere but where a store is opened', () => {
    expect(having(/\b(withReleasedNames|readCursorVersions|stampIn|makeStamp|findDoubt)\b/)).toEqual([]);
    expect(having(/\b(readVersions|StoredVersions)\b/).filter((path) => /\/(fuxi|lineage)\//.test(path))).toEqual([]);
  });

  test('is not stored in words, except by earlier releases', () => {
    expect(having(/['"`]its (definition|hour|image digest|date or parameters)['"`]/)).toEqual(['services/fuxi/core/record/key-names.ts']);
  });
});

describe('versions', () => {
  test('are no questions in the code of jobs', () => {
    const asked = product
      .filter((path) => /^(workflows|activities|services)\/fuxi\/(?!pipeline\/)/.test(path))
      .flatMap((path) => [...codeByFile.get(path)!.matchAll(/\bpatched\((.*?)\)/g)].map(([, marker]) => marker));
    // Each of these asks the worker or the history about something else.
    expect(asked.sort()).toEqual(["'waits-for-attribute'", 'UPGRADE_WAIT_MARKER', expect.stringContaining('plan-again-after-reset')]);
    expect(files.filter((path) => path.includes('/earlier/'))).toEqual([]);
  });

  test('of nodes are one level', () => {
    const labels = product.flatMap((path) => codeByFile.get(path)!.match(/(?<=export const )\w*NODE_LABEL\w*/g) ?? []);
    expect(labels.sort()).toEqual(['COMPUTE_NODE_LABEL', 'GIT_NODE_LABEL', 'LAST_RELEASE_NODE_LABELS', 'SANDBOX_NODE_LABEL']);
  });
});

test('a write has one staged form, and one function says what its table becomes', () => {
  expect(product.filter((path) => /\/(commit-mirror|commit-relations|query-after|pending-tables)\.ts$/.test(path))).toEqual([]);
  expect(having(/\b(mirrorDirectory|withPendingLoads|StagedLoad|MirrorManifest|RelationsManifest|FormatGate)\b/)).toEqual([]);
  expect(having(/\bisMirror\b/).filter((path) => /^workflows\/|tables-contract|^services\/odps\//.test(path))).toEqual([]);
  expect(having(/\bReleasedLoad\b/)).toEqual(['services/odps/loads/released-manifest.ts']);
});

test('steps that need a plan take a planned run', () => {
  expect(having(/\bplanned!/).filter((path) => /^workflows\/|\/job-master\//.test(path))).toEqual([]);
});

test('the writes of jobs reach their tables through one commit', () => {
  const publishers = having(/\b(publish|createTable)\(tx\b/).filter((path) => path.startsWith('services/odps/loads/'));
  expect(publishers).toEqual(['services/odps/loads/commit-changes.ts']);
});

test('commands that messages advise quote workflow ids and directories for the shell', () => {
  const unquoted = /(feitian (job|work|restored) [a-z-]+|--dir) \$\{[\w.]*\b(id|workflowId|dir|directory)\}/;
  expect(sources.filter((path) => !path.startsWith('test/') && unquoted.test(readSource(ROOT, path)))).toEqual([]);
});

test('nothing is left as a note to do later', () => {
  const note = new RegExp(`\\b(${['TO', 'DO'].join('')}|${['FIX', 'ME'].join('')})\\b`);
  const texts = files.filter((path) => /\.(m?ts|md|json|ya?ml|py|sh)$/.test(path) && !path.includes('/histories/'));
  const found = texts.flatMap((path) =>
    readSource(ROOT, path)
      .split('\n')
      .flatMap((line, i) => (note.test(line) ? [`${path}:${i + 1} ${line.trim()}`] : [])),
  );
  expect(found).toEqual([]);
});

test('the source uses the standard terms', () => {
  const replacements: [RegExp, string][] = [
    [/\b(type|interface) Place\b|\bplaceOf\b/, 'offset, address, location or placement'],
    [/\bdoors?\b|Doors?\b/, 'listener'],
    [/\bstand-ins?\b(?!-)|StandIn/, 'stub'],
    [/\bsmall letters\b/, 'lowercase'],
    [/(\/\*\*|\/\/) Of /, 'a comment that names its subject'],
  ];
  const found = sources
    .filter((path) => layerOf(path) !== 'test')
    .flatMap((path) => {
      const text = readSource(ROOT, path);
      return replacements
        .filter(([word]) => word.test(text))
        .map(([word, better]) => `${path}: replace "${word.exec(text)![0]}" by ${better}`);
    });
  expect(found).toEqual([]);
});

test('names are kebab-case', () => {
  const kebab = /^[a-z0-9]+(-[a-z0-9]+)*(\.[a-z0-9]+)*$/;
  const asTheirToolsWantThem = /\/(README\.md|Dockerfile(\.dockerignore)?)$|\.snap$/;
  // Templates and the Python package follow the conventions of their language.
  const named = files.filter((path) => !/\/job-templates\/|^infra\/(migrations|python)\//.test(path) && !asTheirToolsWantThem.test(path));
  const odd = named.filter((path) => !path.split('/').every((part) => kebab.test(part)));
  expect(odd).toEqual([]);
});

test('every module has a README', () => {
  const modules = readdirSync(posix.join(ROOT, 'services'), { withFileTypes: true }).filter(
    (entry) => entry.isDirectory() && entry.name !== 'base',
  );
  expect(modules.map((module) => `services/${module.name}/README.md`).filter((path) => !existsSync(posix.join(ROOT, path)))).toEqual([]);
});
