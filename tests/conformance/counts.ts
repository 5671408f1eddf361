/** Counts the tests of a client's program. A test is a group of checks: their number often depends on the machine's speed. */

export interface Counts {
  readonly passed: number
  readonly failed: number
  /** Assertions and operations in all groups. */
  readonly checks: number
}

/** The last line of a program, which counts its checks. */
export const totalLine = /^(\d+) passed, (\d+) failed$/m
const groupLine = /\s\d+ checks +(\d+) failed\b/g

/** A program without groups is one test. So is a failure outside all groups: a crash, or a missing last line. */
export const countsOf = (output: string, exitCode: number): Counts => {
  const [total, passedChecks = 0, failedChecks = 0] = totalLine.exec(output) ?? []
  const isGood = total !== undefined && Number(failedChecks) === 0 && Number(passedChecks) > 0 && exitCode === 0
  const groups = Array.from(output.matchAll(groupLine), ([, failed]) => Number(failed) === 0)
  const passed = groups.filter(Boolean).length
  return {
    passed: groups.length === 0 && isGood ? 1 : passed,
    failed: Math.max(groups.length - passed, isGood ? 0 : 1),
    checks: Number(passedChecks) + Number(failedChecks)
  }
}
