/** The programs with real clients: how each is built, on which cluster it runs, and how its results are counted. */

import { readFileSync } from "node:fs"
import { join } from "node:path"
import { commandOf } from "@reefkv/node/testing"
import { commits, lockings, type Offers } from "./ledgerJudge.ts"

/** client-py 0.0.4 has wheels for this version of Python only, and no source package. */
const python = `python${readFileSync(join(import.meta.dir, "python/.python-version"), "utf8").trim()}`

/** Commands that must answer, in the language's folder, for its programs to be run. */
export const languages = {
  go: [["go", "version"]],
  java: [
    ["java", "--version"],
    ["mvn", "--version"]
  ],
  // Debian has `ensurepip`, which a virtual environment needs, in a package of its own.
  python: [[python, "-c", "import ensurepip, venv"]],
  rust: [["cargo", "--version"]]
} as const satisfies Record<string, ReadonlyArray<ReadonlyArray<string>>>
export type Language = keyof typeof languages

export interface Build {
  readonly language: Language
  /** The commands run in it. */
  readonly folder: string
  /** In order. `output`: a path of its own, for a file or a folder. */
  readonly commands: (output: string) => ReadonlyArray<ReadonlyArray<string>>
}

const folder = (...path: ReadonlyArray<string>): string => join(import.meta.dir, ...path)
const goBuild = (path: string, ...flags: ReadonlyArray<string>): Build => ({
  language: "go",
  folder: path,
  commands: (output) => [["go", "build", ...flags, "-o", output, "."]]
})

export const builds = {
  "client-go": goBuild(folder("go")),
  "client-go-v2.0.7": goBuild(folder("go"), "-modfile=v2.0.7.mod", "-tags=legacy"),
  "go-ycsb": goBuild(folder("go", "ycsb")),
  "etcd-client": goBuild(folder("go", "etcd")),
  "pd-client": goBuild(folder("go", "pd")),
  "client-java": {
    language: "java",
    folder: folder("java"),
    commands: (output) => [
      [
        "mvn",
        "-q",
        "-B",
        "-Dstyle.color=never",
        "validate",
        "dependency:copy-dependencies",
        `-DoutputDirectory=${output}`
      ],
      [
        "javac",
        "--release=25",
        "-cp",
        join(output, "*"),
        "-d",
        join(output, "classes"),
        "Suite.java",
        "Raw.java",
        "Transactions.java",
        "Failover.java",
        "Deaths.java",
        "Ledger.java"
      ]
    ]
  },
  "client-py": {
    language: "python",
    folder: folder("python"),
    commands: (output) => [
      [python, "-m", "venv", "--clear", output],
      [join(output, "bin", "pip"), "install", "--quiet", "--disable-pip-version-check", "-r", "requirements.txt"]
    ]
  },
  "client-rust": {
    language: "rust",
    folder: folder("rust"),
    commands: (output) => [["cargo", "build", "--quiet", "--locked", "--target-dir", output]]
  }
} as const satisfies Record<string, Build>
export type BuildName = keyof typeof builds

/** Of the stores. On the default, transactional clients find the regions that raw ones have left. v2 has keyspaces. */
export const apiVersions = ["default", "v2"] as const
export type ApiVersion = (typeof apiVersions)[number]

/** Its last line of output is `N passed, N failed`. */
export interface Program {
  readonly name: string
  readonly build: BuildName
  readonly apiVersion: ApiVersion
  /** It runs on a cluster with TLS, and gets the folder with its certificates. */
  readonly usesTls?: true
  /** Added to its command by `--short`. */
  readonly shortFlags?: ReadonlyArray<string>
  readonly run: (output: string, schedulerAddress: string, certificates: string) => ReadonlyArray<string>
}

/** The programs end before the optimizing compiler would pay for its time. */
const javaRun =
  (name: string): Program["run"] =>
  (output, address) => [
    "java",
    "-XX:TieredStopAtLevel=1",
    "-cp",
    `${join(output, "*")}:${join(output, "classes")}`,
    name,
    address
  ]
const pythonRun =
  (name: string): Program["run"] =>
  (output, address) => [join(output, "bin", "python"), "-B", "-u", folder("python", "main.py"), address, name]
const rustRun =
  (...options: ReadonlyArray<string>): Program["run"] =>
  (output, address) => [join(output, "debug", "reefkv-conformance"), address, ...options]

export const programs: ReadonlyArray<Program> = [
  {
    name: "client-go rawkv, current",
    build: "client-go",
    apiVersion: "default",
    run: (output, address) => [output, "-pd", address]
  },
  {
    name: "client-go rawkv, v2.0.7",
    build: "client-go-v2.0.7",
    apiVersion: "default",
    // These keys still fill several regions.
    shortFlags: ["-keys", "2000"],
    run: (output, address) => [output, "-pd", address]
  },
  {
    name: "PD's own client, current",
    build: "pd-client",
    apiVersion: "default",
    run: (output, address) => [output, "-pd", address]
  },
  {
    name: "go-ycsb tikv driver, raw",
    build: "go-ycsb",
    apiVersion: "default",
    run: (output, address) => [output, "-pd", address]
  },
  {
    name: "etcd's client: leases, watches, elections, locks",
    build: "etcd-client",
    apiVersion: "default",
    // The command starts a scheduler that the program kills and starts again.
    run: (output, address) => [
      ...[output, "-endpoint", address, ...commandOf(folder("..", "apps", "scheduler", "src", "main.ts"))],
      ...["--storage.data-dir", "DIR", "--server.addr", "ADDR"]
    ]
  },
  { name: "client-java, raw", build: "client-java", apiVersion: "default", run: javaRun("Raw") },
  { name: "client-rust, raw", build: "client-rust", apiVersion: "default", run: rustRun("raw") },
  { name: "client-py, raw", build: "client-py", apiVersion: "default", run: pythonRun("raw") },
  {
    name: "client-go txnkv, current",
    build: "client-go",
    apiVersion: "default",
    run: (output, address) => [output, "-pd", address, "-transactions"]
  },
  {
    name: "client-go txnkv, v2.0.7",
    build: "client-go-v2.0.7",
    apiVersion: "default",
    run: (output, address) => [output, "-pd", address, "-transactions"]
  },
  {
    name: "our serializable transactions beside client-go",
    build: "client-go",
    apiVersion: "default",
    run: (output, address) => [process.execPath, folder("serializable.ts"), address, output]
  },
  {
    name: "go-ycsb tikv driver, transactions",
    build: "go-ycsb",
    apiVersion: "default",
    run: (output, address) => [output, "-pd", address, "-type", "txn"]
  },
  { name: "client-java, transactions", build: "client-java", apiVersion: "default", run: javaRun("Transactions") },
  { name: "client-rust, transactions", build: "client-rust", apiVersion: "default", run: rustRun("transactions") },
  { name: "client-py, transactions", build: "client-py", apiVersion: "default", run: pythonRun("transactions") },
  {
    name: "client-go rawkv, current, mutual TLS",
    build: "client-go",
    apiVersion: "default",
    usesTls: true,
    run: (output, address, certificates) => [output, "-pd", address, "-keys", "600", "-certificates", certificates]
  },
  {
    name: "client-java, raw, mutual TLS",
    build: "client-java",
    apiVersion: "default",
    usesTls: true,
    run: (output, address, certificates) => [...javaRun("Raw")(output, address, certificates), certificates]
  },
  {
    name: "client-rust, transactions in a keyspace",
    build: "client-rust",
    apiVersion: "v2",
    run: rustRun("transactions", "--keyspace", "DEFAULT")
  }
]

/** See deaths.ts. */
export const dyingPrograms: ReadonlyArray<Pick<Program, "name" | "build" | "run"> & { readonly commitsOnce?: true }> = [
  { name: "go", build: "client-go", run: (output, address) => [output, "-pd", address] },
  { name: "java", build: "client-java", run: javaRun("Deaths") },
  { name: "rust", build: "client-rust", run: rustRun() },
  {
    name: "python",
    build: "client-py",
    run: (output, address) => [join(output, "bin", "python"), "-B", folder("python", "deaths.py"), address],
    commitsOnce: true
  }
]

/** See ledger.ts. */
export const ledgerPrograms: ReadonlyArray<Pick<Program, "name" | "build" | "run"> & Offers> = [
  ...(["client-go", "client-go-v2.0.7"] as const).map((build) => ({
    name: build,
    build,
    run: (output: string, address: string) => [output, "-pd", address, "-ledger"],
    commits,
    lockings,
    namesProtocol: true
  })),
  { name: "client-rust", build: "client-rust", run: rustRun("ledger"), commits, lockings },
  { name: "client-java", build: "client-java", run: javaRun("Ledger"), commits: ["2pc"], lockings: ["optimistic"] },
  {
    name: "client-py",
    build: "client-py",
    run: (output, address) => [join(output, "bin", "python"), "-B", folder("python", "ledger.py"), address],
    commits: ["2pc"],
    lockings
  }
]

/** See failover.ts. */
export const failoverPrograms: ReadonlyArray<Pick<Program, "name" | "build" | "run">> = [
  { name: "client-go, current", build: "client-go", run: (output, address) => [output, "-pd", address, "-failover"] },
  { name: "client-java", build: "client-java", run: javaRun("Failover") },
  { name: "client-rust", build: "client-rust", run: rustRun("failover") },
  { name: "client-py", build: "client-py", run: pythonRun("failover") }
]
