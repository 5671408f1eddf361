// The import rules between packages, and between the folders of a package (docs/internals/architecture.md).
const { readdirSync } = require("node:fs")

/**
 * The parts of the source, lowest first, each with the parts or files that it may import. A part is a package without its listed
 * folders, or one such folder. `client` stands for the folders below its facade.
 */
const parts = {
  "base/checksum": [],
  "base/disk": [],
  wire: ["base/checksum"],
  "rpc/grpc": ["base/disk", "wire"],
  "rpc/pd": ["rpc/grpc", "wire"],
  engine: ["base/checksum", "base/disk"],
  "engine-memory": ["engine"],
  "engine-sqlite": ["base/checksum", "base/disk", "engine"],
  // Its raft log is that of engine-sqlite.
  "engine-rocksdb": ["base/disk", "engine", "engine-sqlite"],
  core: ["base/checksum", "base/disk/failedRead.ts", "base/disk/shortage.ts", "engine", "wire"],
  storage: ["core", "engine", "wire"],
  // The scheduler knows no store. Of core, it needs only the definition of a quorum.
  scheduler: ["core/raft/isQuorum.ts", "core/raftstore/codec/confState.ts", "engine", "wire"],
  "scheduler/group": ["base/disk/failedRead.ts", "core", "engine", "scheduler", "wire"],
  client: ["rpc/grpc", "rpc/pd", "wire"],
  "client/facade": ["client", "wire"],
  "server/config": ["core", "engine", "scheduler", "wire"],
  server: ["base/disk", "core", "engine", "rpc/grpc", "rpc/pd", "scheduler", "scheduler/group", "server/config", "storage", "wire"],
  embedded: ["base/disk", "client", "client/facade", "core", "engine", "engine-memory", "engine-rocksdb", "engine-sqlite", "rpc/grpc", "scheduler", "storage", "wire"],
  "database/format": ["wire"],
  "database/inspect": ["client", "database/format", "database/store/PageSize.ts", "database/store/read.ts", "wire"],
  database: ["client", "client/facade", "database/format", "database/inspect", "wire"],
  // A kept copy is locked in the same way as the files of a store.
  sql: ["base/disk", "client", "client/facade", "database", "database/format", "database/inspect", "engine", "engine-sqlite"],
  "backup/archive": ["base/disk", "wire"],
  backup: ["backup/archive", "base/checksum", "base/disk", "client", "client/facade", "embedded", "wire"],
  node: ["backup", "backup/archive", "base/disk", "client", "client/facade", "core", "database", "database/format", "database/inspect", "embedded", "engine", "engine-sqlite", "rpc/grpc", "scheduler", "scheduler/group/GroupLinks.ts", "server", "server/config", "storage", "wire"],
  sim: ["client", "core", "engine", "engine-memory", "rpc/grpc", "rpc/pd", "scheduler", "scheduler/group", "server", "storage", "wire"],
  ctl: ["backup", "backup/archive", "base/disk", "client", "client/facade", "core", "database", "database/format", "database/inspect", "embedded", "engine", "node", "rpc/grpc", "server/config", "server/dashboard/keyRequests.ts", "sql", "storage", "wire"],
  reefkv: ["backup", "backup/archive", "base/disk", "client", "client/facade", "core/raftstore/contract/StoreConfig.ts", "ctl", "database", "database/format", "database/inspect", "embedded", "engine", "engine-sqlite", "node", "server/config/decode.ts", "server/events/eventLine.ts", "sim", "sql", "wire"]
}

/** The pattern for the files of a part. The entries of a package belong to no part, because they export from all. */
const filesOf = (part) => {
  const [name, folder] = part.split("/")
  if (folder !== undefined) return `^packages/${name}/src/${folder}/`
  const folders = Object.keys(parts).flatMap((other) => (other.startsWith(`${name}/`) ? `${other.split("/")[1]}/` : []))
  return `^packages/${name}/src/${folders.length === 0 ? "" : `(?!${folders.join("|")}|index\\.ts|reports\\.ts)`}`
}

/** scripts/arrows.ts applies these rules also to the files behind the names that are imported from an entry. */
const partRules = Object.entries(parts).map(([part, allowed]) => ({
  name: `part-${part.replace("/", "-")}-imports`,
  comment: `${part} may import only ${allowed.length > 0 ? allowed.join(", ") : "nothing of ours"}`,
  severity: "error",
  from: { path: filesOf(part) },
  to: {
    path: Object.keys(parts).filter((other) => other !== part && !allowed.includes(other)).map(filesOf),
    pathNot: ["/src/index\\.ts$", ...allowed.filter((one) => one.endsWith(".ts")).map((file) => `^packages/${file.replace("/", "/src/")}$`)]
  }
}))

const packageOf = (part) => part.split("/")[0]

/** A package may import what one of its parts may. This also covers entries, and files that belong to no part. */
const packageRules = [...Map.groupBy(Object.keys(parts), packageOf)].map(([name, own]) => ({
  name: `package-${name}-imports`,
  comment: `${name} may import only the packages that are listed for its parts`,
  severity: "error",
  from: { path: `^packages/${name}/src/` },
  to: { path: "^packages/", pathNot: [name, ...own.flatMap((part) => parts[part])].map((one) => `^packages/${packageOf(one)}/`) }
}))

/** The pattern for the files of a folder. The folder `open` also includes the file `open.ts` beside it. */
const pathOf = (parent, folder) => `^${parent}/${folder}${folder === "open" ? "[/.]" : "/"}`

/** Rules for the folders in `parent`, lowest row first. A folder may import only itself and the folders of earlier rows. */
const folders = (name, parent, rows) =>
  rows.flatMap((row, level) =>
    row.map((folder) => ({
      name: `${name}-${folder}-imports`,
      comment: `${folder} may import only the folders before it: docs/internals/architecture.md`,
      severity: "error",
      from: { path: pathOf(parent, folder) },
      to: { path: `^${parent}/`, pathNot: [folder, ...rows.slice(0, level).flat()].map((one) => pathOf(parent, one)) }
    }))
  )

const folderRules = [
  ...folders("database", "packages/database/src", [
    ["format"],
    ["errors"],
    ["time", "events"],
    ["calls"],
    ["store"],
    ["inspect"],
    ["background"],
    ["schemas", "counters", "locks"],
    ["collections"],
    ["queues"],
    ["live"],
    ["database"]
  ]),
  ...folders("reefkv", "packages/reefkv/src", [
    ["backup"],
    ["cluster"],
    ["open"],
    ["betterAuth", "drizzle", "keyValueAdapters", "kvConnect", "simulation"],
    ["cli"]
  ]),
  ...folders("collections", "packages/database/src/collections", [
    ["definitions"],
    ["contract", "keys", "shapes"],
    ["references"],
    ["rows"],
    ["queries", "writes", "schemaChanges"],
    ["ordering"],
    ["reports"],
    ["lists", "bulk"],
    ["find"],
    ["tables"]
  ]),
  ...folders("queues", "packages/database/src/queues", [
    ["definitions"],
    ["stored"],
    ["sending"],
    ["schedules", "administration", "jobs"],
    ["taking"],
    ["consuming"]
  ]),
  ...folders("schemas", "packages/database/src/schemas", [
    ["tree"],
    ["libraries"],
    ["structure"],
    ["values"],
    ["validation"],
    ["migrations"],
    ["unknownFields"]
  ]),
  ...folders("raftstore", "packages/core/src/raftstore", [
    ["contract"],
    ["disk", "codec"],
    ["workers", "health"],
    ["state"],
    ["peer"],
    ["command"],
    ["loop"]
  ]),
  ...folders("storage", "packages/storage/src", [
    ["region"],
    ["mvcc"],
    ["command"],
    ["raw", "txn", "admin"],
    ["backup", "feed"],
    ["runner"],
    ["gc"],
    ["locks"],
    ["testing"]
  ]),
  ...folders("engine-sqlite", "packages/engine-sqlite/src", [
    ["contract"],
    ["file"],
    ["generated", "schema", "lock"],
    ["blocks", "rows"],
    ["trees"],
    ["info", "reads"],
    ["journal", "queries"],
    ["worker"],
    ["log", "table"],
    ["data", "directory", "salvage"],
    ["space", "convert"],
    ["store"]
  ]),
  ...folders("scheduler", "packages/scheduler/src", [
    ["common"],
    ["config"],
    ["records"],
    ["time", "etcd", "health"],
    ["keyspaces"],
    ["contract"],
    ["cluster"],
    ["operators", "problems"],
    ["checkers", "balancers"],
    ["state"],
    ["gc", "stores", "regions", "timers"]
  ]),
  ...folders("client", "packages/client/src", [
    ["contract", "time"],
    ["servers"],
    ["pd", "tracing"],
    ["keyForm", "store"],
    ["routing"],
    ["scan", "backup"],
    ["raw", "txn"],
    ["watch"],
    ["clients"],
    ["facade"]
  ]),
  ...folders("txn", "packages/client/src/txn", [
    ["contract", "buffer"],
    ["requests", "call"],
    ["history", "locks"],
    ["reads", "gc"],
    ["turns"],
    ["retries"],
    ["attempt"],
    ["commit"],
    ["run"]
  ]),
  ...folders("embedded", "packages/embedded/src", [
    ["engines"],
    ["directory", "time"],
    ["inProcess"],
    ["host"],
    ["sharing", "toNode"],
    ["clients"],
    ["convert", "salvage"]
  ]),
  ...folders("sharing", "packages/embedded/src/sharing", [["protocol"], ["owner", "guest"], ["open"]]),
  ...folders("server", "packages/server/src", [
    ["config"],
    ["contract"],
    ["access"],
    ["port"],
    ["events", "monitoring"],
    ["store", "pd", "dashboard"],
    ["group"]
  ]),
  ...folders("backup", "packages/backup/src", [
    ["archive"],
    ["common"],
    ["endpoint"],
    ["base"],
    ["log", "manual"],
    ["ownership"],
    ["writer"],
    ["replay"],
    ["handover"],
    ["service"]
  ]),
  ...folders("node", "packages/node/src", [
    ["settings", "runtime", "queues"],
    ["security", "dashboard"],
    ["backup"],
    ["servers"],
    ["node", "local"],
    ["testing"]
  ]),
  ...folders("server-store", "packages/server/src/store", [
    ["transport", "schedulerClient"],
    ["tikv", "deadlock"],
    ["status"]
  ])
]

/** The patterns for the files that packages export. */
const entries = readdirSync(`${__dirname}/packages`).flatMap((name) =>
  Object.values(require(`./packages/${name}/package.json`).exports).map((entry) => `^packages/${name}/${(entry.default ?? entry).slice(2)}$`)
)

// swc parses `using`, but the visitor that finds the imports throws at it.
const { Visitor } = require("@swc/core/Visitor")
const { visitStatement } = Visitor.prototype
Visitor.prototype.visitStatement = function (statement) {
  if (statement.type !== "UsingDeclaration") return visitStatement.call(this, statement)
  this.visitVariableDeclarators(statement.decls)
  return statement
}

/** @type {import('dependency-cruiser').IConfiguration} */
module.exports = {
  forbidden: [
    ...partRules,
    ...packageRules,
    {
      name: "packages-by-name",
      comment: "the rules between parts see through an entry only if it is imported by its package's name",
      severity: "error",
      from: { path: "^packages/([^/]+)/src/" },
      to: { path: "^packages/", pathNot: "^packages/$1/", dependencyTypes: ["local"] }
    },
    {
      name: "workloads-know-only-packages",
      severity: "error",
      from: { path: "^tests/sim/src/" },
      to: { path: "^(apps|bench|tests)/", pathNot: "^tests/sim/" }
    },
    {
      name: "raft-is-pure",
      comment: "one Raft group knows nothing of regions, engines, messages on the wire, or Effect's runtime",
      severity: "error",
      from: { path: "^packages/core/src/raft/" },
      to: { pathNot: ["^packages/core/src/raft/", "effect/dist/(Result|Option|Data)\\.js$"] }
    },
    ...folderRules,
    {
      name: "examples-use-offered-entries",
      comment: "users copy the examples, and a private package may change in any release",
      severity: "error",
      from: { path: "^examples/", pathNot: "^examples/test/" },
      to: { path: "^packages/(?!reefkv/)" }
    },
    {
      name: "packages-know-no-app",
      severity: "error",
      from: { path: "^packages/" },
      to: { path: "^(apps|bench|tests)/" }
    },
    {
      name: "no-reaching-into-src",
      comment: "a package is entered through its exports",
      severity: "error",
      from: { path: "^(packages|apps)/([^/]+)/" },
      to: { path: "^packages/[^/]+/src/", pathNot: ["^$1/$2/", ...entries] }
    },
    { name: "no-unresolved", severity: "error", from: { pathNot: "^packages/[^/]+/(test|scripts)/" }, to: { couldNotResolve: true, pathNot: "^bun" } }
  ],
  options: {
    // scripts/arrows.ts finds the cycles.
    skipAnalysisNotInRules: true,
    doNotFollow: { path: "node_modules" },
    // Tests may look at anything of their own package.
    exclude: { path: ["(^|/)node_modules/(?!@reefkv/)", "^(packages|apps)/[^/]+/test/", "^tests/(sim/test|product)/"] },
    // Its own parser cannot read `import type`.
    parser: "swc",
    enhancedResolveOptions: { exportsFields: ["exports"], conditionNames: ["import", "bun", "default"], extensions: [".ts", ".js"] }
  }
}
