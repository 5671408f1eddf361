/** The flags and settings that the guides name are accepted by `reefkv node` and by `ctl config`, which reads what a file can have. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { decodeConfig, envName, keyName, nodeKeys, schedulerKeys, storeKeys } from "@reefkv/server"
import { Effect, Result } from "effect"
import { changeOf as sentByCtl } from "../../../ctl/src/commands/config.ts"
import { configChangeOf } from "../../../server/src/pd/http/configJson.ts"

const tables = [nodeKeys, schedulerKeys, storeKeys]
const keysOf = (table) =>
  Object.entries(table).flatMap(([section, keys]) => Object.keys(keys).map((key) => [section, key]))
const sections = [...new Set(tables.flatMap(Object.keys))].join("|")

const textOf = (name) => readFileSync(join(import.meta.dir, `../../../../docs/guide/${name}.md`), "utf8")

const pages = "operate monitoring backup restore upgrade recovery security space".split(" ")

/** Without the text about separate processes, and about an archive's keys, whose variables are not a node's settings. */
const guides = pages
  .flatMap((name) => textOf(name).split(/^(?=## )/m))
  .filter((chapter) => !/^## (Separate processes|Change the members|Grow from one scheduler|Encryption)/.test(chapter))
  .flatMap((chapter) => chapter.split(/(?<=\.\s)/))
  .filter((sentence) => !/\bseparate\b/i.test(sentence))
  .join("")
const found = (pattern) => [...guides.matchAll(pattern)].map((match) => match.slice(1))

/** As `ctl config` sends it. */
const changeOf = (name, text) => Result.merge(configChangeOf(Object.fromEntries([sentByCtl(name, text)])))
const decode = (flags) => Effect.runSync(decodeConfig(nodeKeys, { flags }))

test("a node has each key and variable that the guides name, and takes the values that they show", () => {
  const named = found(new RegExp(`(?:--|\`)((?:${sections})\\.(?!pem)[a-z-]+)`, "g")).flat()
  const variables = found(new RegExp(`\\b(REEFKV_(?:${sections.toUpperCase()})_\\w+)`, "g")).flat()
  const known = keysOf(nodeKeys).flatMap((key) => [keyName(...key), envName(...key)])
  expect(Math.min(named.length, variables.length)).toBeGreaterThan(5)
  expect([...named, ...variables].filter((name) => !known.includes(name))).toEqual([])
  decode(Object.fromEntries(found(/--(\w+\.[a-z-]+) ([^\s`]+)/g)))
})

test("ctl config takes each change that the guides show, and each setting that they name without a section", () => {
  const changes = found(/ctl config ([a-z-]+) ([^\s`]+)/g)
  expect(changes.length).toBeGreaterThan(3)
  expect(changes.map(([name, text]) => changeOf(name, text)).filter((change) => typeof change === "string")).toEqual([])
  const commands = readFileSync(join(import.meta.dir, "../../../../docs/reference/command-line.md"), "utf8")
  const isCommand = (word) => new RegExp(`^#+ .* ${word}\`?$`, "m").test(commands)
  // In the other guides such words are also rights and kinds of problems.
  const [placement] = /^## Survive the loss of a zone\n.*^## Schedulers\n/ms.exec(textOf("operate"))
  const words = [...`${placement}${textOf("space")}`.matchAll(/`([a-z]+(?:-[a-z]+)+)`/g)].map((match) => match[1])
  expect(words).toContain("merge-schedule-limit")
  const isUnknown = (word) => String(changeOf(word, "1")).startsWith("unknown")
  expect(words.filter((word) => isUnknown(word) && !isCommand(word))).toEqual([])
})
