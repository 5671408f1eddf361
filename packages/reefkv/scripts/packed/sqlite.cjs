try {
  exports.Database = require("better-sqlite3")
} catch {
  // Perhaps this is a bundler's copy. The module that imports this one tries the installed library, and fails with its error.
}

// See scripts/traced.ts. Turbopack would leave out an import that has no effect. Nothing calls the function, so Node
// does not load the list.
// The development server of Vite can run this file as a module, without `exports`.
if (typeof exports !== "undefined") exports.traced = () => require("./traced.cjs")
