/** The release of this program, and the rule for which other releases may run beside it. */
import workspace from "../../../package.json" with { type: "json" }

export const RELEASE: string = workspace.version

/** The oldest release whose processes may share a cluster or a directory with this one. */
const oldestBeside = { major: 0, minor: 14 }

/** The first release that reads wide values in lock and write records. */
const firstWide = { major: 0, minor: 15 }

/** Returns undefined if `release` is any other text, such as a commit's hash. */
const isBefore = (release: string, other: typeof oldestBeside): boolean | undefined => {
  const [, major, minor] = /^(\d+)\.(\d+)/.exec(release) ?? []
  return major === undefined ? undefined : (Number(major) - other.major || Number(minor) - other.minor) < 0
}

/** True if `release`, such as `0.9.0`, may not run beside this one. False for any other text, such as a commit's hash. */
export const isTooOld = (release: string): boolean => isBefore(release, oldestBeside) === true

export const readsWideValues = (release: string): boolean => isBefore(release, firstWide) === false
export const predatesWideValues = (release: string): boolean => isBefore(release, firstWide) === true

/** The refusal of a process that is too old. `subject` names the process, and `release` is undefined if it is unknown. */
export const tooOldText = (subject: string, release: string | undefined): string => {
  const oldest = `${oldestBeside.major}.${oldestBeside.minor}`
  const runs = release === undefined ? `a release of ReefKV before ${oldest}` : `ReefKV ${release}`
  return `${subject} runs ${runs}, which cannot work with ${RELEASE}: upgrade it to ${oldest} first, or stop all processes and upgrade them together. See docs/guide/upgrade.md`
}
