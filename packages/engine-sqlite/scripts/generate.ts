/**
 * Writes src/generated from drizzle's schema and queries, so that the engine does not load drizzle.
 *
 *   bun scripts/generate.ts           write the modules
 *   bun scripts/generate.ts --check   exit 1 if the committed modules are not what would be written
 */
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as blocks from "../src/queries/blocks.ts"
import * as info from "../src/queries/info.ts"
import * as logDigests from "../src/queries/logDigests.ts"
import * as raft from "../src/queries/raft.ts"
import * as rowTables from "../src/queries/rowTables.ts"
import { migrationsOf } from "../src/schema/migrations.ts"
import { family, type Query } from "../src/schema/text.ts"
import { dataVersions, raftVersions } from "../src/schema/versions.ts"

const json = (value: unknown): string => JSON.stringify(value, null, 2)
const headOf = (folder: string): string => `/** Generated from src/${folder} by \`bun run generate\`; do not edit. */`

const functionOf = ([name, { choices, texts }]: readonly [string, Query]): string => {
  if (choices.length === 0) return `export const ${name} = (): string => ${json(texts.get(""))}`
  const parameters = choices.map((choice) => `${choice.name}: ${choice.type}`).join(", ")
  const shared = choices[0] === family ? forAnyFamily(texts) : undefined
  const key = choices
    .slice(shared === undefined ? 0 : 1)
    .map((choice) => `\${${choice.name}}`)
    .join()
  const named = shared === undefined ? "" : `.replaceAll(${json(anyTable)}, \`cf_\${cf}\`)`
  return `const ${name}Texts = ${json(Object.fromEntries(shared ?? texts))}
export const ${name} = (${parameters}): string => ${name}Texts[\`${key}\`]${named}`
}

const anyTable = "cf_*"

/**
 * One SQL text for all families, keyed by the remaining arguments. Undefined if the families' texts differ in more than
 * the table name.
 */
const forAnyFamily = (texts: Query["texts"]): Query["texts"] | undefined => {
  const shared = new Map<string, string>()
  for (const [args, text] of texts) {
    const [cf, ...others] = args.split(",")
    const general = text.replaceAll(`"cf_${cf}"`, `"${anyTable}"`)
    if ((shared.get(others.join()) ?? general) !== general) return undefined
    shared.set(others.join(), general)
  }
  return shared
}

const modules = {
  "statements.ts": [
    `${headOf("queries")}\nimport type { ColumnFamily } from "@reefkv/engine"`,
    ...[blocks, info, logDigests, raft, rowTables].flatMap((queries) => Object.entries(queries)).map(functionOf)
  ],
  "migrations.ts": [
    `${headOf("schema")}\nimport type { Migrations } from "../file/migrate.ts"`,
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
