/** The pages of docs/reference that are tables. */

import {
  collectionErrorReasons,
  kvErrorCodes,
  kvErrorReasons,
  type ReasonFacts
} from "../../packages/database/src/errors/errorReasons.ts"
import { envName, keyName, nodeKeys, schedulerKeys, storeKeys, type Table } from "../../packages/server/src/index.ts"
import { anchorOf, code, fenced, page, prose, table } from "./markdown.ts"
import type { Metric } from "./metrics.ts"
import type { CommandDoc, Parameter } from "./observe.ts"
import type { Port, Route } from "./routes.ts"

const linksTo = (pages: ReadonlyMap<string, string>): string =>
  [...pages].map(([file, text]) => `- [${/^# (.*)$/m.exec(text)?.[1]}](${file})`).join("\n")

export const indexPage = (generated: ReadonlyMap<string, string>, written: ReadonlyMap<string, string>): string =>
  page("Reference", "the other pages of this folder", [
    "These pages are made from the code, and a check keeps them current.",
    linksTo(generated),
    "These pages describe the rare cases that the guides leave out.",
    linksTo(written)
  ])

const reasonsTable = (reasons: Readonly<Record<string, ReasonFacts>>): string =>
  table(
    ["reason", "meaning", "may it have been written?", "try again?"],
    Object.entries(reasons).map(([reason, facts]) => [
      code(reason),
      facts.meaning,
      facts.mayBeWritten ? "**yes**" : "only if it has `rowsChanged`",
      facts.retry
    ])
  )

export const errorsPage = (): string =>
  page("Errors", "packages/database/src/errors/errorReasons.ts", [
    "Both classes of errors have a `reason` for programs and a `message` for people. An error that the function of a transaction throws is passed on unchanged, and nothing is written.",
    "To log an error or an event as JSON, convert the error with `inspect` of `node:util`, and bigints with `String`. `JSON.stringify` omits an error's message, and throws for a bigint in a `key`.",
    "## Refused arguments",
    "Unknown options and surplus arguments are refused with `invalid-argument`. So is an option for a directory, a token, a key or an endpoint that is present but undefined or empty, as from an unset environment variable.",
    'Methods still work as callbacks, as in `ids.map(table.get)` and `process.once("SIGTERM", db.close)`. So an argument is ignored if a callback could receive it, such as the `{ signal }` of a stream. It is refused if it could also be a limit, a group or options, as in `Array.from(filters, table.list)`, or a string from `then` for `queue.pause`. Wrap such a method in an arrow function.',
    "## Calls that commit in parts",
    "Outside a transaction, these calls commit in several transactions: `delete` of a list, its `update` and `patch` with `batchSize`, `clear` of an unreferenced collection, `load`, `copyFrom`, a queue's `purge`, `purgeGroup`, `deleteGroup`, `resendAll`, `discardAll` and `discardGroup`, `db.deleteCounters`, `db.deleteExpired`, and `clear` of the adapters. If such a call fails after a commit, the error's `rowsChanged` is the number of rows or messages that it has committed, whatever the reason is. These changes stay, so repeating an `update` applies it to those rows again. If the call has committed no row, `rowsChanged` is undefined.",
    "The count is exact, unless the reason is `undetermined`: the rows of one more transaction may then have been committed too. `putMany`, `insertMany`, `createMany` and `deleteMany` of a collection write all rows or none.",
    "`indexed`, `dropIndex`, `upgrade`, `downgrade` and `checkIndexes` count the rows that they have stored in another form, but not index entries. These calls and `restore`, which has no count, can leave a part of their work done after any error. Call them again to finish it.",
    "An error that the function of a list's `update` or `where`, or the source of a `load`, throws becomes the `cause` of a `CollectionError`, which can have `rowsChanged`. Other values that the program throws, for example in `onProgress` or as the reason of a `signal`, are passed on as the same value. They get `rowsChanged` too, unless they are frozen, are not objects, or have such a property already. If several calls fail with one object, it has the count of the last one. In these cases, take the count of a `load` from `onProgress`.",
    "## KvError",
    "The store could not do what was asked. The client has already repeated what it safely could, within `timeoutMs`.",
    reasonsTable(kvErrorReasons),
    "`putMany`, `deleteMany` and `deleteRange` of `db.raw` are not atomic: after any error, a part of them may have been applied. For the first two, `rowsChanged` is the number of keys that the stores have confirmed, and others may have been written too.",
    "### Codes",
    "If a reason has several causes, the error may also have a `code`. Compare the code, never the message. Only `reason` and `rowsChanged` say whether data may have been written. Later releases add codes, so expect unknown ones and `undefined`.",
    table(
      ["code", "cause"],
      Object.entries(kvErrorCodes).map(([name, cause]) => [code(name), cause])
    ),
    "## CollectionError",
    "The data or the arguments do not fit a collection.",
    reasonsTable(collectionErrorReasons)
  ])

const configurations: ReadonlyArray<readonly [Port | "node", Table]> = [
  ["store", storeKeys],
  ["scheduler", schedulerKeys],
  // Its other keys are those of the two.
  ["node", { node: nodeKeys.node, recovery: nodeKeys.recovery }]
]

const sharedWithNode = (): string => {
  const { node: _, recovery: __, server, storage, ...whole } = nodeKeys
  const keys = Object.entries({ server, storage }).flatMap(([section, some]) =>
    Object.keys(some).map((key) => code(keyName(section, key)))
  )
  const sections = Object.keys(whole).map((section) => code(`[${section}]`))
  return `A node also has the sections ${sections.join(", ")} from above, and the keys ${keys.join(", ")}.`
}

export const configurationPage = (): string =>
  page("Configuration", "the tables of packages/server", [
    `A process reads its settings from the TOML file of \`--config FILE\`, from the environment and from its flags. A flag overrides a variable, and a variable overrides the file. The key \`data-dir\` in the section \`[storage]\` is the variable ${code(envName("storage", "dataDir"))} and the flag ${code(`--${keyName("storage", "dataDir")}`)}.`,
    "A process does not start if a key is unknown or a value is invalid, or if a flag would have no effect. A flag or a variable cannot be empty, except for `server.status-addr`, `tracing.endpoint` and `schedule.isolation-level`, which an empty value turns off. A key that you leave out has its default. If that default contradicts a key that you have set, the process adjusts it and logs the new value. A path can begin with `~/`.",
    "`reefkv ctl config` shows and changes the keys of `[schedule]` while the cluster runs. It uses the same names and values, as in `reefkv ctl config max-store-down 10m`.",
    "`bun start` and `reefkv start` take a store's file with `--config FILE`, and give its settings to each of their stores. Their own flags override the file. They refuse addresses, `storage.data-dir`, certificates and a JSON log by name, and `storage.memory` if the stores share a process. `reefkv start` also refuses the variables of settings, except `REEFKV_SECURITY_INSECURE`.",
    "A size without a unit is a number of bytes, unless its key says otherwise. If such a size is implausibly small, as in `region-max-size = 96`, the process logs a warning.",
    "There are example files with all keys for a [store](../../reefkv.example.toml) and a [scheduler](../../reefkv-scheduler.example.toml).",
    ...configurations.flatMap(([process, sections]) => [
      `## The ${process}`,
      ...(process === "node" ? [sharedWithNode()] : []),
      ...Object.entries(sections).flatMap(([section, keys]) => [
        `### ${process}: [${keyName(section, "").slice(0, -1)}]`,
        table(
          ["key", "default", "form", "meaning"],
          Object.entries(keys).map(([key, { defaultText, doc, expects }]) => [
            code(keyName(section, key)),
            code(defaultText),
            expects.replace(/ such as .*/, ""),
            doc
          ])
        )
      ])
    ]),
    "## Forms of values",
    "A duration has the unit `ms`, `s`, `m`, `h` or `d`, or several units as in `1h30m`. A size has a binary unit such as `KiB`, `MiB` or `GiB`, or a decimal unit such as `kB` or `MB`. Both may have a fraction, as in `1.5s`. A key expects one of these forms:",
    [
      ...new Set(
        configurations.flatMap(([, sections]) =>
          Object.values(sections).flatMap((keys) => Object.values(keys).map(({ expects }) => expects))
        )
      )
    ]
      .filter((form) => form.includes(" such as "))
      .map((form) => `- ${form}`)
      .join("\n")
  ])

/** Leaves out the keys of the configuration, if the command takes them all as flags. Each table has `log.format`. */
const ownFlagsOf = (flags: ReadonlyArray<Parameter>): ReadonlyArray<Parameter> =>
  flags.some(({ name }) => name === "log.format") ? flags.filter(({ name }) => !name.includes(".")) : flags

const flagRow = ({
  aliases,
  choices,
  defaultText,
  description,
  isRequired,
  name,
  type
}: Parameter): ReadonlyArray<string> => [
  [`--${name}`, ...aliases].map(code).join(", "),
  choices.length > 0 ? choices.map(code).join(", ") : type === "boolean" ? "" : type,
  isRequired && type !== "boolean" ? "required" : code(defaultText),
  description
]

const commandBlocks = (command: CommandDoc, all: ReadonlyArray<CommandDoc>): ReadonlyArray<string> => {
  const { alias, description, examples, flags, path, usage } = command
  const ownFlags = ownFlagsOf(flags)
  const children = all.filter((one) => one.path.replace(/ \S+$/, "") === path && one !== command)
  return [
    `${path.split(" ").length > 2 ? "###" : "##"} ${path}`,
    prose(`${description.replace(/\.?$/, ".")}${alias === undefined ? "" : ` Its other name is ${code(alias)}.`}`),
    fenced("", usage),
    table(
      ["argument", "meaning"],
      command.arguments.map((one) => [code(one.name), one.description])
    ),
    table(["flag", "value", "default", "meaning"], ownFlags.map(flagRow)),
    ownFlags.length < flags.length ? "Each key of [the configuration](configuration.md) is a flag too." : "",
    table(
      ["command", "what it does"],
      children.map((one) => [`[${one.path.slice(path.length + 1)}](${anchorOf(one.path)})`, one.description])
    ),
    examples.length === 0
      ? ""
      : fenced(
          "sh",
          examples
            .map((one) => `${one.description === undefined ? "" : `# ${one.description}\n`}${one.command}`)
            .join("\n")
        )
  ]
}

export const commandLinePage = (commands: ReadonlyArray<CommandDoc>): string =>
  page("Command line", "the definitions of the commands", [
    "Every command has `--help`. The flags of a command also apply to its subcommands. In the repository, `bun run ctl`, `bun run store` and `bun run scheduler` run the commands of `reefkv` with these names, and `bun start` runs the [playground](#playground). [ctl's README](../../packages/ctl/README.md) explains the exit codes and how to write keys.",
    ...commands.flatMap((command) => commandBlocks(command, commands))
  ])

const ports: ReadonlyArray<readonly [Port, string]> = [
  ["store", "A store, at `server.status-addr`"],
  ["scheduler", "The scheduler, at `server.addr`"]
]

export const metricsPage = (metrics: ReadonlyArray<Metric>): string =>
  page("Metrics", "the metrics of packages/server", [
    "`GET /metrics` returns these metrics in the text format of Prometheus. A metric with the same meaning as in TiKV or PD has the same name. Counters start at 0 when the process starts, and histograms are in seconds. A metric without samples is left out, and only schedulers serve those that begin with `etcd_server`. [The guide](../guide/monitoring.md#alerts) has the alerts.",
    ...ports.flatMap(([port, heading]) => [
      `## ${heading}`,
      table(
        ["name", "type", "labels", "meaning"],
        metrics
          .filter((metric) => metric.port === port)
          .sort((a, b) => (a.name < b.name ? -1 : 1))
          .map(({ help, labels, name, type }) => [code(name), type, labels.map(code).join(", "), help])
      )
    ])
  ])

export const httpPage = (routes: ReadonlyArray<Route>): string =>
  page("HTTP routes", "the docstrings of the routes in packages/server", [
    "The routes under `/pd/api` use the formats of TiKV's PD. The routes under `/dashboard/api` serve the dashboard at `/dashboard/`. With [certificates](../guide/security.md) all routes need TLS.",
    ...ports.flatMap(([port, heading]) => [
      `## ${heading}`,
      table(
        ["route", "what it returns or does"],
        routes
          .filter((route) => route.port === port)
          .sort((a, b) => Number(a.path > b.path) - Number(a.path < b.path))
          .map(({ doc, method, path }) => [code(`${method} ${path}`), doc])
      )
    ])
  ])
