/** The previous release's examples, with the tests that ran them in that release. All paths and patterns refer to its commit. */

export interface Suite {
  readonly name: string
  /** The pages and programs. */
  readonly examples: ReadonlyArray<string>
  /** Matches the languages of the code blocks that the tests run. Without it, the whole file is the example. */
  readonly blocks?: RegExp
  /** The test files, and their helpers that depend on the text of the examples. All other files are today's. */
  readonly tests: string
  /** Selects tests by their names. */
  readonly only?: string
}

const guides = (names: string): string => `docs/guide/{${names}}.md`
const product = "tests/product"

export const suites: ReadonlyArray<Suite> = [
  {
    name: "programs",
    examples: [
      "packages/reefkv/README.md",
      "docs/{reference/collections,internals/find}.md",
      guides("adapters,collections,deploys,effect,expiry,from-sql,jobs,live,simulate,sql,tenants,transactions")
    ],
    blocks: /^ts$/,
    tests: `${product}/guide/readme.system.test.ts`
  },
  { name: "README", examples: ["README.md"], blocks: /^ts$/, tests: `${product}/guide/mainReadme.system.test.ts` },
  {
    name: "README commands",
    examples: ["README.md"],
    blocks: /^(sh|toml)$/,
    tests: `${product}/{guide/readmeCommands.system.test,readmeCommands}.ts`
  },
  // The examples of this page are the rows of its tables.
  { name: "from SQL", examples: [guides("from-sql")], tests: `${product}/guide/fromSql.test.ts` },
  {
    name: "find a bug",
    examples: [guides("simulate")],
    blocks: /^ts$/,
    tests: `${product}/mistakes/guide.system.test.ts`
  },
  {
    name: "use",
    examples: [guides("use")],
    blocks: /^(sh|ts)$/,
    tests: `${product}/guide/{guides.system.test.ts,use.ts,Reader.ts,house.sh}`,
    only: "use.md"
  },
  {
    name: "operate",
    examples: [guides("backup,import-export,monitoring,operate,recovery,restore,security,space")],
    blocks: /^(sh|ts)$/,
    tests: `${product}/guide/{guides.system.test.ts,operate.ts,Reader.ts,house.sh}`,
    only: "operate.md"
  },
  {
    name: "scale down",
    examples: [guides("operate")],
    blocks: /^sh$/,
    tests: `${product}/cli/scaleDown.system.test.ts`
  },
  {
    name: "rights",
    examples: [guides("security")],
    blocks: /^(sh|toml|ts)$/,
    tests: `${product}/guide/secureGuide.system.test.ts`
  },
  {
    name: "continuous backup",
    examples: [guides("backup,restore")],
    blocks: /^(sh|ts)$/,
    tests: `${product}/backup/guide{.system.test,Cluster.system.test,Story}.ts`
  },
  {
    name: "move to TiKV",
    examples: [guides("move-to-tikv")],
    blocks: /^(sh|ts)$/,
    tests: `${product}/{backup/moveGuide.system.test,guide/Reader}.ts`
  },
  {
    name: "rolling upgrade",
    examples: [guides("upgrade")],
    blocks: /^sh$/,
    tests: "apps/playground/test/upgrade.system.test.ts"
  },
  {
    name: "frameworks",
    examples: [guides("frameworks")],
    blocks: /^tsx?$/,
    tests: `${product}/frameworks/{sharedModules.test,next.system.test,application,checks,Feed,guide,nextTemplate}.ts`
  },
  ...[
    ["chat", "chat.ts"],
    ["conduit", "conduit/*.ts"],
    ["guestbook", "guestbook.ts"],
    ["jobs", "jobs.ts"],
    ["logEngine", "engine/logEngine.ts"],
    ["shop", "shop.ts"]
  ].map(([name, files]) => ({
    name,
    examples: [`examples/${files}`],
    tests: `examples/test/{${name}.*test,program}.ts`
  }))
]

/** The release's pages whose examples have moved, with the pages on which today's tests run them. */
export const movedExamples: Readonly<Record<string, ReadonlyArray<string>>> = {
  "docs/guide/collections.md": ["docs/guide/collections.md", "docs/reference/collections.md"],
  "docs/guide/jobs.md": ["docs/guide/jobs.md", "docs/reference/jobs.md"]
}

/** Pages whose code blocks are fragments, or need other languages or tools. The check of names covers their commands and options. */
export const withoutSuite: ReadonlyArray<string> = [
  guides("directories,embedded-cluster,kubernetes,test"),
  "docs/reference/{api,command-line}.md"
]
