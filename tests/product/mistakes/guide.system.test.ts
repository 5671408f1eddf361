/** Runs "Find, reproduce and fix a bug" of docs/guide/simulate.md, and compares the page's story with the real one. */
import { expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

const page = readFileSync(join(import.meta.dir, "../../../docs/guide/simulate.md"), "utf8")
const chapter = page.slice(page.indexOf("## Find, reproduce and fix a bug"))
const blocksOf = (language: string) =>
  Array.from(chapter.matchAll(new RegExp(`^\`\`\`${language}\n(.*?)^\`\`\`$`, "gms")), ([, text]) => text)

/** Any change to the client or the stores moves the times a little, and with them the ids and the details of errors. */
const withoutTimes = (story: string) => story.replaceAll(/^ *\d+\.\d+ s |"\d+-\d+"|(?<=KvError \w+): .*/gm, "").trim()

test("the guide's bug is found with the story that the page shows, repeats, and is mended", async () => {
  const [program, find, repeat, mendFully] = blocksOf("ts")
  // `bun run hunt` gives such a job all 20 seeds.
  const mend = mendFully.replace("...oneOrder,", "...oneOrder, seeds: 3,")
  const calm = "await simulate({ ...oneOrder, faults: false, seeds: 2 })"
  const steps = Object.entries({ calm, find, repeat, mend }).map(
    ([name, code]) => `export const ${name} = async () => {\n${code}\n}`
  )
  // In this package, where the code finds `reefkv`.
  const directory = mkdtempSync(join(import.meta.dir, "example-"))
  try {
    writeFileSync(join(directory, "page.ts"), [program, ...steps].join("\n"))
    const run = await import(join(directory, "page.ts"))
    await run.calm()
    const found = await run.find().catch((error) => error.message)
    expect(withoutTimes(found)).toBe(withoutTimes(blocksOf("text")[0]))
    expect(await run.repeat().catch((error) => error.message)).toBe(found)
    await run.mend()
  } finally {
    rmSync(directory, { recursive: true })
  }
}, 600_000)
