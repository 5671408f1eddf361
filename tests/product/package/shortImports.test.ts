import { expect, test } from "bun:test"
import { shortImports } from "../../../packages/reefkv/scripts/shortImports.ts"

test("an import gets a short name that the module does not use", () => {
  expect(
    shortImports('import { compare as compare2 } from "./a.js";', "($a) => compare2(compare2, compare2($a))")
  ).toEqual({
    links: 'import { compare as $b } from "./a.js";',
    renamed: { compare2: "$b" }
  })
})

test.each([
  ["is exported again", 'import { compareBytes as compareBytes } from "./a.js";\nexport { compareBytes as compare };'],
  ["is from another package", 'import { compareBytes as compareBytes } from "bytes";'],
  ["would not make the module smaller", 'import { key as key } from "./a.js";']
])("an import keeps its name if it %s", (_, links) => {
  expect(shortImports(links, "compareBytes(key, key)")).toEqual({ links, renamed: {} })
})

test("a short name of an export becomes the local name, unless the module has that name already", () => {
  const links = 'import { aB as compare, id as identify } from "./a.js";'
  expect(shortImports(links, "(id) => compare(identify(id))")).toEqual({
    links: 'import { aB as aB, id as $a } from "./a.js";',
    renamed: { compare: "aB", identify: "$a" }
  })
})
