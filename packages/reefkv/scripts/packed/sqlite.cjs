try {
  exports.Database = require("better-sqlite3")
} catch {
  // Perhaps this is a bundler's copy. The module that imports this one tries the installed library, and fails with its error.
}
