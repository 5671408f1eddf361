/**
 * Makes a module of the package get the modules of Node and its own place from `runtime.js`, which says why. This also loads faster:
 * an import of `node:fs` loads its streams and promises too. Each statement stays on its line, so the source map still holds.
 */
import { isBuiltin } from "node:module"

/** An import of Bun's output: `import NAMES from "NAME";` */
const importStatement = /^import ([^";]+) from "([^"]+)";$/gm
/** How Bun gives `require` to libraries in CommonJS. */
const requireOfBun = /(?<=^var __require = .*)createRequire\d*\(import\.meta\.url\)/m
const importOfVariable = /(?<![\w$.])import\((?=[\w$]+\))/g

/** The left side of a declaration for `{ a, b as c }`, `* as a` or `a`. */
const patternOf = (names: string): string => {
  if (!/^(\{[^}]*\}|(\* as )?[\w$]+)$/.test(names)) throw new Error(`write the import of ${names} as two imports`)
  return names.replace("* as ", "").replaceAll(" as ", ": ")
}

export const withRuntime = (code: string): string => {
  for (const [, name = ""] of code.matchAll(/\b__require\("?([^")]*)/g)) {
    if (!isBuiltin(name)) throw new Error(`a library requires ${name} at run time, which the package does not have`)
  }
  const changed = code
    .replace(importStatement, (all, names: string, name: string) =>
      isBuiltin(name) ? `const ${patternOf(names)} = __builtin("${name}");${all.replace(/[^\n]/g, "")}` : all
    )
    .replace(requireOfBun, "__builtin")
    .replaceAll("process.getBuiltinModule(", "__builtin(")
    .replace(importOfVariable, "__importModule(")
    .replaceAll("import.meta.url", "__moduleUrl()")
  // An import takes effect before all statements, also from the last line.
  return changed === code
    ? code
    : `${changed}\nimport { builtin as __builtin, importModule as __importModule, moduleUrl as __moduleUrl } from "./runtime.js";`
}
