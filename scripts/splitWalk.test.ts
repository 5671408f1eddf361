/** The functions, events and lines of the dashboard that docs/internals/split.md names are those of the code. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"

const read = (path: string): string => readFileSync(join(import.meta.dir, "../docs/internals", path), "utf8")
const walk = read("split.md")
const files = new Map(Array.from(walk.matchAll(/^\[(\w+)\]: (.*)$/gm), ([, label, path]) => [label, read(path)]))
const events = Array.from(walk.matchAll(/\[`(\w+)`\]\[(\w+)\] emits `(\w+)`: "(.*)"/g), (found) => found.slice(1))

/** A definition ends before the next line that has its indentation and closes no bracket. */
const definitionOf = (name: string, label: string): string | undefined =>
  new RegExp(`^( *)(?:(?:export )?const ${name} =|${name}: \\().*\\n(?:\\1[ )}>].*\\n|\\n)*`, "m").exec(
    files.get(label) ?? ""
  )?.[0]

test("each of the six steps has an event, and each function is in the linked file", () => {
  const steps = walk.split(/^\d\. /m).slice(1)
  expect(steps.map((step) => step.includes(" emits "))).toEqual(Array(6).fill(true))
  expect(events).toHaveLength(walk.split(" emits ").length - 1)
  for (const [, name, label] of walk.matchAll(/\[`(\w+)`\]\[(\w+)\]/g))
    expect(definitionOf(name, label), name).toBeString()
})

test.each(events)("%s in %s emits %s, shown as: %s", (name, label, type, text) => {
  expect(definitionOf(name, label)).toContain(`type: "${type}"`)
  const cases = read("../../packages/server/src/events/eventLine.ts").split("case ")
  expect(cases.find((one) => one.startsWith(`"${type}"`))).toMatch(
    new RegExp(`\`${text.replaceAll("…", "\\$\\{.+\\}")}`)
  )
})

test("the events are those of the dashboard's story of a split, in its order", () => {
  const story = read("../../apps/dashboard/src/page/state/splitStory.ts")
  const told = Array.from(story.matchAll(/types: (\[.*\])/g)).flatMap(([, list]) => JSON.parse(list))
  expect(events.map(([, , type]) => type).filter((type) => type.startsWith("Split"))).toEqual(told)
})
