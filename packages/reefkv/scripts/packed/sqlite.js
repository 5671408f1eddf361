/**
 * Stands for better-sqlite3 in the package. Tools that trace a program's files must see the library's name, so `sqlite.cjs` has it.
 * But a bundler that then copies the library's code separates it from its binary; in that case the installed one is loaded.
 */
import traced from "./sqlite.cjs"

const installed = () => process.getBuiltinModule("node:module").createRequire(import.meta.url)("better-sqlite3")

let Library = traced?.Database ?? installed()

export default function Database(...args) {
  try {
    return new Library(...args)
  } catch (error) {
    // The library loads its binary here.
    if (error.code !== "MODULE_NOT_FOUND") throw error
    Library = installed()
    return new Library(...args)
  }
}
