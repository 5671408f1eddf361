import { expect, test } from "bun:test"
import { threadArguments, withoutPreloads } from "../../src/disk/startThread.ts"

const yarn = '--require "/my app/.pnp.cjs" --experimental-loader file:///my%20app/.pnp.loader.mjs'

test.each([
  ["--import ./a.mjs -r b --require=c --import=d", ""],
  ["--no-warnings  --require a --max-old-space-size=64", "--no-warnings --max-old-space-size=64"],
  ['--import "/my app/a \\" b.mjs" "--require=/my app/c" --title "a -r b"', '--title "a -r b"'],
  ["--loader ./hooks.mjs --require-module", "--loader ./hooks.mjs --require-module"],
  [`${yarn} --import ./not.pnp.cjs`, yarn],
  ['--require="C:\\\\app\\\\.pnp.cjs" -r ./.pnp.js', '--require="C:\\\\app\\\\.pnp.cjs" -r ./.pnp.js']
])("NODE_OPTIONS %p becomes %p", (given, kept) => expect(withoutPreloads(given)).toBe(kept))

test("of the command line, a thread gets only the flags of Plug'n'Play", () => {
  const kept = ["-r", "/my app/.pnp.cjs", "--loader=./.pnp.loader.mjs"]
  const others = ["--import", "./a.mjs", "--input-type=module", "-e", "require('./.pnp.cjs')"]
  expect(threadArguments([...others, ...kept])).toEqual(kept)
})

test("a thread also gets the flags that decide how Node finds modules", () => {
  const kept = ["--preserve-symlinks", "--preserve-symlinks-main", "-C", "development", "--conditions=test"]
  expect(threadArguments(["--inspect", ...kept, "--title=app"])).toEqual(kept)
})
