/** A small correct engine, whose functions the tests replace. Its file has one line of JSON for each write. */
import { appendFileSync, readFileSync, truncateSync } from "node:fs"
import { join } from "node:path"
import { Model } from "../src/plain/Model.ts"
import { type DefinedEngine, defineEngine, type EngineChange, type PlainEngine } from "../src/plain/PlainEngine.ts"

const lineOf = (changes: ReadonlyArray<EngineChange>): string =>
  JSON.stringify(changes, function (this: Record<string, unknown>, name) {
    const part = this[name]
    return part instanceof Uint8Array ? part.toBase64() : part
  })
const changesOf = (line: string): ReadonlyArray<EngineChange> =>
  JSON.parse(line, (name, part) => (typeof part === "string" && name !== "type" ? Uint8Array.fromBase64(part) : part))

export type Replace = (engine: PlainEngine) => Partial<PlainEngine>
export interface FileFaults {
  readonly appendsIn?: "sync" | "close"
  readonly keepsTornLine?: boolean
}

export const mapEngine = (
  replace: Replace = () => ({}),
  { appendsIn = "sync", keepsTornLine = false }: FileFaults = {}
): DefinedEngine =>
  defineEngine({
    kind: "map",
    durable: true,
    open: ({ directory }) => {
      const path = join(directory, "lines")
      appendFileSync(path, "")
      const text = readFileSync(path, "latin1")
      if (!keepsTornLine) truncateSync(path, text.lastIndexOf("\n") + 1)
      let model = new Model().after(text.split("\n").slice(0, -1).flatMap(changesOf))
      const lines: Array<string> = []
      const engine: PlainEngine = {
        get: (key) => model.get(key),
        scan: (range) => model.scan(range),
        snapshot: () => model,
        write: (changes) => {
          model = model.after(changes)
          lines.push(`${lineOf(changes)}\n`)
        },
        sync: () => {},
        close: () => {},
        [appendsIn]: () => appendFileSync(path, lines.splice(0).join(""))
      }
      return { ...engine, ...replace(engine) }
    }
  })
