/** Reads differences.txt, and compares it with what the released tests did. */
import type { TestCase } from "../report.ts"

export interface Difference {
  readonly release: string
  readonly file: string
  /** A `*` stands for any text. */
  readonly name: string
}

export const parseDifferences = (text: string): ReadonlyArray<Difference> =>
  text.split(/\n\s*\n/).flatMap((paragraph) =>
    paragraph
      .split("\n")
      .filter((line) => line !== "" && !line.startsWith("#"))
      .flatMap((line) => {
        const [, releases, file = "", name = ""] = /^([\d. ]+) (\S+\.test\.ts): (.+)$/.exec(line) ?? []
        if (releases === undefined) throw new Error(`differences.txt: expected "RELEASE FILE: TEST", but got "${line}"`)
        if (!paragraph.startsWith("# ")) throw new Error(`differences.txt: there is no reason above "${line}"`)
        return releases.split(" ").map((release) => ({ release, file, name }))
      })
  )

/** Bun reports a failed `beforeAll` as an unnamed test, and leaves out the tests after it. That cannot be accepted. */
const covers = (listed: string, { name }: TestCase): boolean =>
  !name.endsWith("(unnamed)") && new RegExp(`^${listed.split("*").map(RegExp.escape).join(".*")}$`).test(name)

/** What is wrong with the results of one file, of which the tests with the names `listed` must fail. */
export const problemsOf = (cases: ReadonlyArray<TestCase>, listed: ReadonlyArray<string>): ReadonlyArray<string> => {
  if (cases.length === 0) return ["the file has run no test"]
  const unknown = listed.filter((name) => !cases.some((test) => covers(name, test)))
  return [
    ...unknown.map((name) => `${name}\n    is listed, but there is no such test`),
    ...cases.flatMap((test) => {
      const isListed = listed.some((name) => covers(name, test))
      if (test.failure !== undefined) return isListed ? [] : [`${test.name}\n    fails: ${test.failure}`]
      return isListed && !test.isSkipped ? [`${test.name}\n    is listed, but passes`] : []
    })
  ]
}
