/**
 * What a bundler gets for each entry of the package when it builds for a browser or an edge runtime. As CommonJS it can stand for
 * any export, so the user reads this error and not one about a missing name or module.
 */
const refuse = () => {
  throw new Error(
    "reefkv runs on a server with Node, Bun or Deno, and this code was bundled for a browser or an edge runtime. " +
      "Import reefkv, and the modules that define collections, in server code only (`import type` is fine everywhere). " +
      'In Next.js, remove `export const runtime = "edge"`, and use proxy.js in place of middleware.js.'
  )
}

module.exports = refuse()
