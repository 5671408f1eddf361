/**
 * Writes `git/generated`: the modules that an installation from git has before it is built (`git/built.js`). A module must
 * name its exports before it runs, so they are listed here. With `--check` it only reports files that are not current.
 */
import { basename, join } from "node:path"
import manifest from "../package.json" with { type: "json" }

const home = join(import.meta.dir, "..")
const transpiler = new Bun.Transpiler({ loader: "ts" })

const entryOf = async (source: string): Promise<string> => {
  const code = await Bun.file(join(home, source)).text()
  if (/^export \* from/m.test(code)) throw new Error(`${source}: name the exports of \`export *\``)
  const lines = transpiler
    .scan(code)
    .exports.sort()
    .map((name) => (name === "default" ? "export default built.default" : `export const ${name} = built.${name}`))
  return `// Written by \`bun run generate\`.
import { load } from "../built.js"

const built = load("${source}")
${lines.join("\n")}\n`
}

for (const source of Object.values(manifest.exports)) {
  const file = Bun.file(join(home, "git/generated", `${basename(source, ".ts")}.js`))
  const entry = await entryOf(source)
  if (!process.argv.includes("--check")) await file.write(entry)
  else if (!(await file.exists()) || (await file.text()) !== entry) {
    console.error(`${file.name} is not current: run \`bun run generate\``)
    process.exitCode = 1
  }
}
