/** The functions that docs/internals/find.md names are those of the code, and call each other as the page says. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"

const read = (path: string): string => readFileSync(join(import.meta.dir, "../docs/internals", path), "utf8")
const walk = read("find.md")
const files = new Map(Array.from(walk.matchAll(/^\[(\w+)\]: (.*)$/gm), ([, label, path]) => [label, read(path)]))
const link = /\[`([\w.]+)`\]\[(\w+)\]/g
const calls = Array.from(walk.matchAll(new RegExp(`${link.source} calls ${link.source}`, "g")), (all) => all.slice(1))

/** A definition ends before the next line that has its indentation and closes no bracket. */
const definitionOf = (name: string, label: string): string | undefined => {
  const file = files.get(label) ?? ""
  const [owner, method] = name.split(".")
  if (method !== undefined && !new RegExp(`class ${owner}\\b`).test(file)) return undefined
  const start =
    method === undefined
      ? `()(?:export )?(?:async )?(?:const|function\\*) ${name}`
      : `( {2})(?:private |async |\\*)*${method}`
  return new RegExp(`^${start}\\b(?: =|[(<]).*\\n(?:\\1[ )}>].*\\n|\\n)*`, "m").exec(file)?.[0]
}

test("each of the six steps has a call, and each function is in the linked file", () => {
  const steps = walk.split(/^\d\. /m).slice(1)
  expect(steps.map((step) => step.includes("] calls ["))).toEqual(Array(6).fill(true))
  expect(calls).toHaveLength(walk.split("] calls [").length - 1)
  for (const [, name, label] of walk.matchAll(link)) expect(definitionOf(name, label), name).toBeString()
})

test.each(calls)("%s in %s calls %s", (caller, label, callee) => {
  const afterItsName = definitionOf(caller, label)?.replace(/^[^(]*/, "")
  expect(afterItsName).toMatch(new RegExp(`\\b${callee.split(".").at(-1)}[(<]`))
})
