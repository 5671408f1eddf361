// The import rules between packages, and between the folders of a package (docs/internals/architecture.md).
const only = (name, from, allowed) => ({
  name: `${name}-imports`,
  comment: `${name} may import only ${allowed.length > 0 ? allowed.join(", ") : "nothing of ours"}`,
  severity: "error",
  from: { path: `^${from}/src/` },
  to: {
    path: "^(packages|apps|bench|chaos|conformance)/",
    pathNot: [`^${from}/`, ...allowed.map((p) => `^packages/${p}/`)]
  }
})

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
    ["errors"],
    ["time", "events"],
    ["calls"],
    ["store"],
    ["background"],
    ["schemas", "counters", "locks"],
    ["collections"],
    ["queues"],
    ["live"],
    ["database"],
    ["internal"]
  ]),
  ...folders("reefkv", "packages/reefkv/src", [
    ["backup"],
    ["cluster"],
    ["open"],
    ["betterAuth", "drizzle", "keyValueAdapters", "kvConnect", "simulation"],
    ["cli"],
    ["internal"]
  ]),
  ...folders("collections", "packages/database/src/collections", [
    ["definitions"],
    ["contract", "keys", "shapes"],
    ["references"],
    ["rows"],
    ["queries", "writes", "schemaChanges"],
    ["reports"],
    ["lists", "bulk"],
    ["find"],
    ["tables"]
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
    ["testing", "internal"]
  ]),
  ...folders("engine-sqlite", "packages/engine-sqlite/src", [
    ["contract"],
    ["file"],
    ["generated", "schema", "lock"],
    ["digest"],
    ["info", "reads"],
    ["journal", "queries"],
    ["worker"],
    ["log", "table"],
    ["data", "directory", "salvage"],
    ["space"],
    ["store"],
    ["internal"]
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
  ...folders("network-client", "packages/network-client/src", [
    ["contract", "time"],
    ["servers"],
    ["pd", "tracing"],
    ["keyForm", "store"],
    ["routing"],
    ["scan", "backup"],
    ["raw", "txn"],
    ["watch"],
    ["clients"],
    ["internal"]
  ]),
  ...folders("txn", "packages/network-client/src/txn", [
    ["contract", "buffer"],
    ["requests", "call"],
    ["history", "locks"],
    ["reads", "gc"],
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
    ["convert", "salvage"],
    ["internal"]
  ]),
  ...folders("sharing", "packages/embedded/src/sharing", [["protocol"], ["owner", "guest"], ["open"]]),
  ...folders("client", "packages/client/src", [["facade"], ["internal"]]),
  ...folders("server", "packages/server/src", [
    ["contract"],
    ["access"],
    ["port"],
    ["events", "monitoring"],
    ["store", "pd", "dashboard"],
    ["group"],
    ["parts"]
  ]),
  ...folders("backup", "packages/backup/src", [
    ["common"],
    ["endpoint"],
    ["base"],
    ["log", "manual"],
    ["writer"],
    ["replay"],
    ["handover"],
    ["service"],
    ["internal"]
  ]),
  ...folders("process", "packages/process/src", [
    ["settings", "runtime", "queues"],
    ["security", "dashboard"],
    ["backup"],
    ["servers"],
    ["node", "local"],
    ["testing", "internal"]
  ]),
  ...folders("server-store", "packages/server/src/store", [
    ["transport", "schedulerClient"],
    ["tikv", "deadlock"],
    ["status"]
  ])
]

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
    only("checksum", "packages/checksum", []),
    only("disk", "packages/disk", []),
    only("archive", "packages/archive", ["disk", "wire"]),
    only("engine", "packages/engine", ["checksum", "disk"]),
    only("wire", "packages/wire", ["checksum"]),
    only("engine-memory", "packages/engine-memory", ["engine"]),
    only("engine-sqlite", "packages/engine-sqlite", ["checksum", "disk", "engine"]),
    // Its raft log is that of engine-sqlite.
    only("engine-rocksdb", "packages/engine-rocksdb", ["disk", "engine", "engine-sqlite"]),
    only("core", "packages/core", ["checksum", "engine", "wire"]),
    only("scheduler", "packages/scheduler", ["core", "engine", "wire"]),
    {
      name: "scheduler-knows-no-store",
      comment: "of core, the scheduler may import only the definition of a quorum",
      severity: "error",
      from: { path: "^packages/scheduler/src/" },
      to: { path: "^packages/core/", pathNot: "^packages/core/src/internal/quorum\\.ts$" }
    },
    only("scheduler-group", "packages/scheduler-group", ["core", "engine", "scheduler", "wire"]),
    only("storage", "packages/storage", ["core", "engine", "wire"]),
    only("config", "packages/config", ["core", "engine", "scheduler", "wire"]),
    only("process", "packages/process", ["backup", "client", "config", "core", "database", "disk", "embedded", "engine", "engine-sqlite", "format", "grpc", "scheduler", "server", "storage", "wire"]),
    only("grpc", "packages/grpc", ["disk", "wire"]),
    only("pd-client", "packages/pd-client", ["grpc", "wire"]),
    only("sim-world", "packages/sim-world", ["core", "engine", "engine-memory", "grpc", "network-client", "pd-client", "scheduler", "scheduler-group", "server", "storage", "wire"]),
    only("sim", "packages/sim", ["archive", "backup", "client", "config", "core", "ctl", "embedded", "engine", "engine-memory", "engine-rocksdb", "engine-sqlite", "format", "grpc", "network-client", "pd-client", "process", "reefkv", "scheduler", "scheduler-group", "server", "sim-world", "storage", "wire"]),
    only("ctl", "packages/ctl", ["backup", "client", "config", "core", "database", "disk", "embedded", "engine", "format", "grpc", "network-client", "process", "sql", "storage", "wire"]),
    only("backup", "packages/backup", ["archive", "checksum", "client", "disk", "embedded", "wire"]),
    only("format", "packages/format", ["wire"]),
    only("database", "packages/database", ["client", "format", "wire"]),
    only("sql", "packages/sql", ["client", "database", "disk", "engine", "format"]),
    only("reefkv", "packages/reefkv", ["backup", "client", "ctl", "database", "disk", "embedded", "engine", "format", "network-client", "process", "sim-world", "sql", "wire"]),
    only("server", "packages/server", ["config", "core", "disk", "engine", "grpc", "pd-client", "scheduler", "scheduler-group", "storage", "wire"]),
    only("network-client", "packages/network-client", ["grpc", "pd-client", "wire"]),
    only("embedded", "packages/embedded", ["client", "core", "disk", "engine", "engine-memory", "engine-rocksdb", "engine-sqlite", "grpc", "network-client", "scheduler", "storage", "wire"]),
    only("client", "packages/client", ["network-client", "wire"]),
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
      comment: "users copy the examples, and an internal entry may change in any release",
      severity: "error",
      from: { path: "^examples/" },
      to: { path: ["^packages/[^/]+/src/internal/", "^(reefkv|@reefkv/[^/]+)/internal($|/)"] }
    },
    {
      name: "packages-know-no-app",
      severity: "error",
      from: { path: "^packages/" },
      to: { path: "^(apps|bench|chaos|conformance)/" }
    },
    {
      name: "no-reaching-into-src",
      comment: "a package is entered through its exports",
      severity: "error",
      from: { path: "^(packages|apps)/([^/]+)/" },
      to: { path: "^packages/[^/]+/src/", pathNot: ["^$1/$2/", "/src/index\\.ts$", "/src/[^/]+/index\\.ts$", "^packages/server/src/store/deadlock/index\\.ts$", "/src/internal/[^/]+\\.ts$"] }
    },
    { name: "no-unresolved", severity: "error", from: { pathNot: "^packages/[^/]+/(test|scripts)/" }, to: { couldNotResolve: true, pathNot: "^bun" } }
  ],
  options: {
    // scripts/arrows.ts finds the cycles.
    skipAnalysisNotInRules: true,
    doNotFollow: { path: "node_modules" },
    // Tests may look at anything of their own package.
    exclude: { path: ["(^|/)node_modules/(?!@reefkv/)", "^(packages|apps)/[^/]+/test/"] },
    // Its own parser cannot read `import type`.
    parser: "swc",
    enhancedResolveOptions: { exportsFields: ["exports"], conditionNames: ["import", "bun", "default"], extensions: [".ts", ".js"] }
  }
}
