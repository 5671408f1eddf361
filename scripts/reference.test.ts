/** The readers of the source, and the rule for public names. `reference/generate.ts --check` runs them on the real code. */
import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { changesSince, isBreak } from "./changelog.ts"
import { apiPage } from "./reference/apiPage.ts"
import { entriesOf } from "./reference/declarations.ts"
import { commandNames, engineNames, exportNames, tableNames } from "./reference/manualNames.ts"
import { table } from "./reference/markdown.ts"
import { metricsIn } from "./reference/metrics.ts"
import { routesIn } from "./reference/routes.ts"
import { Source } from "./reference/Source.ts"
import { unannounced } from "./reference/unannounced.ts"

const entriesWith = (files) => {
  const root = mkdtempSync(join(tmpdir(), "reefkv-reference-"))
  const manifest = JSON.stringify({ name: "reefkv", exports: { ".": "./index.ts" } })
  for (const [name, text] of Object.entries({ "package.json": manifest, ...files })) {
    const path = join(root, "packages/reefkv", name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
  }
  return { entries: entriesOf(root), [Symbol.dispose]: () => rmSync(root, { recursive: true }) }
}

const files = {
  "index.ts": `export { type Db, start as open } from "./db.ts"\nexport * from "./more.ts"`,
  "more.ts": "export const size: number = 1",
  "db.ts": `
    // Ünïcödé → moves the positions of bytes.
    interface Base {
      /** Ends it. */
      close(): void
    }
    export interface Db extends Base, AsyncDisposable { readonly name?: string }
    /** Opens a <file>. */
    export const start = async (path: string): Promise<Db> => secretBody(path)`
}

const changelogWith = (line) =>
  `## Unreleased (0.3.0)\n\n${line}\n\n## 0.2.0 (2026-01-01)\n\n- Breaking: \`close\` is gone.\n`
const goneWith = (line, released, present) =>
  unannounced(released, present, changesSince(changelogWith(line), "0.2").filter(isBreak))

test.each([
  ["reefkv Db#close", "`db.close()`", "`closeAll`, `disclose`, `close-all`, `--close` and close"],
  ["reefkv Event#type=job-dead", '`type: "job-dead"`', "`job-dead-again` and `type`"],
  ["reefkv ctl rows --index", "`ctl rows --index`", "`--index-name`, `index` and `rows`"],
  ["store log.format", "`log.format`", "`log.formats` and `logXformat`"],
  ["scheduler GET /pd/config", "`GET /pd/config`", "`/pd/config/schedule`"],
  ["/pdpb.PD/GetStore", "`GetStore`", "`GetStores`"],
  ["store reefkv_keys", "`reefkv_keys`", "`reefkv_keys_total`"]
])("%s may go only if a break since the release names it", (name, named, others) => {
  const present = ["reefkv Db", "reefkv Event#type", "reefkv ctl rows", "reefkv added"]
  expect(goneWith("", [name], [...present, name])).toEqual([])
  expect(goneWith("", [name], present)).toEqual([name])
  expect(goneWith(`- Breaking: ${named} is gone.`, [name], present)).toEqual([])
  expect(goneWith(`- Breaking: ${others} are gone.`, [name], present)).toEqual([name])
  expect(goneWith(`- Breaking: ${named} refuses more. \`old\` is gone, so use ${named}.`, [name], present)).toEqual([
    name
  ])
  expect(goneWith(`- Fixed: ${named} is gone.`, [name], present)).toEqual([name])
})

test("the name of a type stands for its members only if the type itself is gone", () => {
  const released = ["reefkv Db", "reefkv Db#close"]
  expect(goneWith("- Breaking: `Db` is gone.", released, ["reefkv open"])).toEqual([])
  expect(goneWith("- Breaking: `Db` has changed.", released, ["reefkv Db"])).toEqual(["reefkv Db#close"])
})

test("exports are found through renames and stars, with types and inherited members", () => {
  using project = entriesWith(files)
  const names = ["Db", "Db#name", "Db#close", "open", "size"]
  expect(exportNames(apiPage(project.entries))).toEqual(names.map((name) => `reefkv ${name}`))
})

test("private packages are neither listed nor described", () => {
  using project = entriesWith({
    "package.json": JSON.stringify({ name: "reefkv", exports: { "./more": "./more.ts" } }),
    "more.ts": files["more.ts"],
    "../hidden/package.json": JSON.stringify({ name: "@reefkv/hidden", exports: { ".": "./ours.ts" } }),
    "../hidden/ours.ts": "export const helper: number = 1"
  })
  expect(exportNames(apiPage(project.entries))).toEqual(["reefkv/more size"])
  expect(apiPage(project.entries)).not.toContain("helper")
})

test("the strings of a union and the fields of its objects are public names", () => {
  const text = `export type Reason = "late" | "closed"; export type Change = { key: string } & ({ type: "put" } | { type: "delete" })`
  using project = entriesWith({ "index.ts": text })
  const names = [
    "Reason",
    "Reason=late",
    "Reason=closed",
    "Change",
    "Change#key",
    "Change#type",
    "Change#type=put",
    "Change#type=delete"
  ]
  expect(new Set(exportNames(apiPage(project.entries)))).toEqual(new Set(names.map((name) => `reefkv ${name}`)))
})

test("the page of the API has signatures and docstrings, also of types that are not exported, and no bodies", () => {
  using project = entriesWith({ ...files, "index.ts": `export { type Db, start } from "./db.ts"` })
  const page = apiPage(project.entries)
  const [, importable] = page.split("## Import from ")[1].split("\n\n")
  expect(importable).toContain("[Db]")
  expect(importable).not.toContain("[Base]")
  expect(page).toContain("```ts\nfunction start(path: string): Promise<Db>\n```\n\nOpens a &lt;file>.")
  expect(page).toContain("### Db\n\nIt extends [Base](#base), `AsyncDisposable`.\n\n- `name?: string`\n")
  expect(page).toContain("### Base\n\n- `close(): void`<br>\n  Ends it.")
  expect(page).not.toContain("secretBody")
})

test("the page of the API ends with the helper types, and has each of them once", () => {
  using project = entriesWith({
    "package.json": JSON.stringify({ name: "reefkv", exports: { ".": "./index.ts", "./more": "./more.ts" } }),
    "index.ts": `
      type Key = string
      export type Given<Value> = Value | Readonly<Value>
      export type RowOf<Of> = Of
      export type Mode = "fast" | "safe"
      export const put = (key: Key, value: Given<number>): void => {}`,
    "more.ts": "type Key = string\nexport const get = (key: Key): number => 1"
  })
  const page = apiPage(project.entries)
  expect(page.match(/^##.*/gm)).toEqual([
    "## Import from `reefkv`",
    "### RowOf",
    "### Mode",
    "### function put",
    "## Import from `reefkv/more`",
    "### function get",
    "## Helper types",
    "### Given",
    "### Key"
  ])
  expect(page).toContain("Types: [Key](#key), [Given](#given).")
})

test("the package exports each type that the reference explains or that a guide names", () => {
  const root = join(import.meta.dir, "..")
  const textOf = (file: string) => readFileSync(join(root, file), "utf8")
  const all = (text: string, pattern: RegExp) => Array.from(text.matchAll(pattern), ([, name]) => name)
  const page = apiPage(entriesOf(root))
  const exported = new Set(exportNames(page).map((name) => name.split(" ")[1]))
  // The pattern leaves out functions, and the options of `db.raw` whose names belong to those of collections.
  const [explained, helpers] = page.split("## Helper types").map((part) => all(part, /^### (\w+)$/gm))
  const guides = [
    ...new Bun.Glob("docs/{guide,reference}/*.md").scanSync(root),
    "README.md",
    "packages/reefkv/README.md"
  ]
    .filter((file) => !file.endsWith("api.md"))
    .map(textOf)
    .join("\n")
  const imported = all(guides, /^import (?:type )?\{([^}]*)\} from "reefkv[\w/-]*"/gm).flatMap((names) =>
    all(names, /(?:^|,)\s*(?:type )?(\w+)/g)
  )
  const named = all(guides, /`(\w+)[`<]/g).filter((name) => helpers.includes(name))
  expect([explained, imported].map(({ length }) => length > 100)).toEqual([true, true])
  expect([...explained, ...imported, ...named].filter((name) => !exported.has(name))).toEqual([])
})

test("commands, flags, settings, routes and metrics are read from their pages", () => {
  const commands = `## reefkv ctl rows\n\nLists rows. Its other name is \`ls\`.\n\n${table(
    ["flag", "value", "default"],
    [["`--format`, `-f`", "`csv`, `jsonl`", "`csv`"]]
  )}\n${table(["argument"], [["`name`"]])}`
  expect(commandNames(commands)).toEqual([
    "reefkv ctl rows",
    "reefkv ctl ls",
    ...["--format", "-f", "--format csv", "--format jsonl"].map((flag) => `reefkv ctl rows ${flag}`)
  ])
  const section = (heading, name) => `${heading}\n\n${table(["name", "meaning"], [[`\`${name}\``, "`other`"]])}\n\n`
  const page =
    section("### node: [log]", "log.format") +
    section("## A store, at `addr`", "GET /ready") +
    section("## The scheduler, at `addr`", "reefkv_keys") +
    section("## Forms of values", "10s")
  expect(tableNames(page)).toEqual(["node log.format", "store GET /ready", "scheduler reefkv_keys"])
})

test("the names of the engine package are those that its README shows, also as files", () => {
  const readme =
    "It defines `Engine`. Read `src/testing/engineConformance.ts`, `test/model.test.ts` and the `lock` family."
  expect(engineNames(readme)).toEqual(["@reefkv/engine Engine", "@reefkv/engine engineConformance"])
})

test("routes are read from calls and from objects, with their docstrings", () => {
  const text = `
    const v1 = "/v1"
    const routes = [
      /** Removes one. */
      del(\`\${v1}/store/:id\`, handler),
      { method: "GET", path: "/plain", handler },
      get(key)
    ]`
  expect(routesIn(new Source("routes.ts", text))).toEqual([
    { method: "DELETE", path: "/v1/store/:id", doc: "Removes one." },
    { method: "GET", path: "/plain", doc: "" }
  ])
})

test("metrics are read with their labels, and a computed name is refused", () => {
  const text = `
    list.push({ labels: { store, type: "x" }, value })
    gauge("a", "First.", list)
    counter("b_total", "Second.", byLabel("reason", counts))`
  expect(metricsIn(new Source("metrics.ts", text))).toEqual([
    { name: "a", type: "gauge", help: "First.", labels: ["store", "type"] },
    { name: "b_total", type: "counter", help: "Second.", labels: ["reason"] }
  ])
  expect(() => metricsIn(new Source("metrics.ts", `gauge(prefix + "a", "Help.", 1)`))).toThrow("plain strings")
})

test("a cell of a table cannot end its row or begin HTML", () => {
  expect(table(["h"], [["a | b\n<c> `<d>`"]])).toBe("| h |\n| --- |\n| a \\| b &lt;c> `<d>` |")
})
