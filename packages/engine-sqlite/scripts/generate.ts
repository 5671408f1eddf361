/**
 * Writes src/generated from drizzle's schema and queries, so that the engine does not load drizzle.
 *
 *   bun scripts/generate.ts           write the modules
 *   bun scripts/generate.ts --check   exit 1 if the committed modules are not what would be written
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as data from "../src/queries/data.ts"
import * as info from "../src/queries/info.ts"
import * as raft from "../src/queries/raft.ts"
import type { Query } from "../src/queries/text.ts"
import { migrationsOf } from "../src/schema/migrations.ts"
import { dataVersions, raftVersions } from "../src/schema/versions.ts"

const json = (value: unknown): string => JSON.stringify(value, null, 2)
const headOf = (folder: string): string => `/** Generated from src/${folder} by \`bun run generate\`; do not edit. */`

const functionOf = ([name, { choices, texts }]: readonly [string, Query]): string => {
  if (choices.length === 0) return `export const ${name} = (): string => ${json(texts.get(""))}`
  const parameters = choices.map((choice) => `${choice.name}: ${choice.type}`).join(", ")
  const key = choices.map((choice) => `\${${choice.name}}`).join()
  return `const ${name}Texts = ${json(Object.fromEntries(texts))}
export const ${name} = (${parameters}): string => ${name}Texts[\`${key}\`]`
}

const modules = {
  "statements.ts": [
    `${headOf("queries")}\nimport type { ColumnFamily } from "@reefkv/engine"`,
    ...[data, info, raft].flatMap((queries) => Object.entries(queries)).map(functionOf)
  ],
  "migrations.ts": [
    `${headOf("schema")}\nimport type { Migrations } from "../migrate.ts"`,
    `export const dataMigrations: Migrations = ${json(migrationsOf("data.db", dataVersions))}`,
    `export const raftMigrations: Migrations = ${json(migrationsOf("raft.db", raftVersions))}`
  ]
}

for (const [name, parts] of Object.entries(modules)) {
  const [path, text] = [join(import.meta.dir, "../src/generated", name), `${parts.join("\n\n")}\n`]
  if (!process.argv.includes("--check")) writeFileSync(path, text)
  else if (readFileSync(path, "utf8") !== text) {
    console.error(`${path} is not current; run \`bun run generate\``)
    process.exitCode = 1
  }
}
