#!/usr/bin/env node
/**
 * The command `reefkv` of the package. It turns on Node's cache of compiled code before it loads the command line. The library must
 * not do that, because the cache would also take the modules of the user's program, and cannot be turned off again.
 */
import { existsSync } from "node:fs"
import module from "node:module"
import { isAbsolute, join } from "node:path"

const { env, versions } = process
// Node's default is in the temporary directory, where another user could put code in its place.
const chosen = env.XDG_CACHE_HOME || env.LOCALAPPDATA
const caches = chosen || join(env.HOME ?? "", ".cache")
// Node creates missing parent folders, and never returns if it tries that below /proc. Service accounts often have no home.
const hasPlace = isAbsolute(caches) && existsSync(chosen || env.HOME)
// Node ignores the call if NODE_COMPILE_CACHE or NODE_DISABLE_COMPILE_CACHE is set, or if the folder cannot be written.
if (versions.bun === undefined && versions.deno === undefined && hasPlace) {
  module.enableCompileCache?.(join(caches, "reefkv"))
}

await import("../../src/cli/reefkv.ts")
