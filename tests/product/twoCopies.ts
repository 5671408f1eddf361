/**
 * A preload for `bun test`. It makes one copy of the package open the tests' databases, while their definitions and
 * adapters come from a second copy. Bundlers and hot reloads do that to an application.
 */
import { mock } from "bun:test"
import { join } from "node:path"

const openers = ["../../packages/reefkv/src/open.ts", "virtualStore.ts"].map((path) => join(import.meta.dir, path))
const first = await Promise.all(openers.map(async (path) => ({ ...(await import(path)) })))
for (const path of Object.keys(require.cache)) if (/\/packages\/[^/]+\/src\//.test(path)) delete require.cache[path]
for (const [at, path] of openers.entries()) mock.module(path, () => first[at])
