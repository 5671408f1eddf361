/** Reads the JUnit report and the summary of `bun test`. */

export interface Report {
  readonly passed: number
  readonly failed: number
  /** One line for each failed test: its file, its name, and both ends of its message. */
  readonly failures: ReadonlyArray<string>
}

const messageEndLength = 300
const entities: Readonly<Record<string, string>> = { amp: "&", apos: "'", gt: ">", lt: "<", quot: '"' }

/** On one line. Empty if the tag has no such attribute. */
const attribute = (tag: string, name: string): string =>
  (new RegExp(`\\s${name}="([^"]*)"`).exec(tag)?.[1] ?? "")
    .replace(/&(#?\w+);/g, (_, entity: string) => entities[entity] ?? " ")
    .replace(/\s+/g, " ")
    .trim()

/** A message that quotes a program's log has the cause at its end. */
const bothEnds = (text: string): string =>
  text.length > 2 * messageEndLength ? `${text.slice(0, messageEndLength)} ... ${text.slice(-messageEndLength)}` : text

/** A report that counts no test is a failure. */
export const parseReport = (xml: string): Report => {
  const root = /<testsuites\b[^>]*>/.exec(xml)?.[0] ?? ""
  const count = (name: string): number => Number(attribute(root, name))
  const failed = count("failures") + count("errors")
  const passed = count("tests") - failed - count("skipped")
  if (passed + failed === 0) return { passed: 0, failed: 1, failures: ["bun test reported no test"] }
  const failures = Array.from(
    xml.matchAll(/(<testcase\b[^>]*>)\s*(<(?:failure|error)\b[^>]*>)/g),
    ([, test = "", failure = ""]) => {
      const why = attribute(failure, "message") || attribute(failure, "type")
      return `${attribute(test, "file")}: ${attribute(test, "name")}: ${bothEnds(why)}`
    }
  )
  return { passed, failed, failures }
}

/**
 * Whether the output of `bun test` ends with a summary that counts no error outside of a test. The JUnit report leaves
 * such errors out, for example that of a `describe` body.
 */
export const hasNoStrayError = (output: string): boolean => {
  const summary = [...Bun.stripANSI(output).matchAll(/^ *\d+ fail\n( *\d+ error)?/gm)].at(-1)
  return summary !== undefined && summary[1] === undefined
}

export interface TestCase {
  readonly file: string
  /** With the names of its `describe` blocks. */
  readonly name: string
  /** The start of the message, if the test has failed. */
  readonly failure: string | undefined
  readonly isSkipped: boolean
}

export const parseCases = (xml: string): ReadonlyArray<TestCase> =>
  Array.from(
    xml.matchAll(/(<testcase\b[^>]*>)\s*(?:(<(?:failure|error)\b[^>]*>)|(<skipped))?/g),
    ([, test = "", failure, skipped]) => ({
      file: attribute(test, "file"),
      name: [attribute(test, "classname"), attribute(test, "name")].filter((part) => part !== "").join(" > "),
      failure: failure && bothEnds(attribute(failure, "message") || attribute(failure, "type")),
      isSkipped: skipped !== undefined
    })
  )
