/**
 * CHANGELOG.md has the newest version first, and above it the changes that are unreleased. Their heading can name the planned
 * version. The beginning of a line says what the change means for the next version:
 *
 *    - Breaking: …   programs may have to be changed
 *    - Fixed: …      nothing new, but something works as it should have
 *    - …             something new
 */
const heading = /^## Unreleased.*\n/m

export interface Release {
  readonly version: string
  /** The lines of the changes. */
  readonly notes: string
}

/** `planned` is the version of package.json, which counts unless the changes need a higher one. Throws if there are no changes. */
export const nextRelease = (changelog: string, planned: string): Release => {
  const [, below] = changelog.split(heading)
  if (below === undefined) throw new Error('CHANGELOG.md has no heading "## Unreleased"')
  const [unreleased = "", ...released] = below.split(/^## /m)
  const notes = unreleased.trim()
  if (notes === "") throw new Error("CHANGELOG.md has no unreleased changes, so there is nothing to release")
  const [, ...last] = /^(\d+)\.(\d+)\.(\d+) /.exec(released[0] ?? "") ?? []
  const needed = last.length === 0 ? planned : versionAfter(last.map(Number), notes)
  return { version: Bun.semver.order(planned, needed) > 0 ? planned : needed, notes }
}

/** npm installs a later version by itself if the first number that is not 0 is the same. */
const versionAfter = ([major = 0, minor = 0, patch = 0]: ReadonlyArray<number>, notes: string): string => {
  const isBreaking = /^- Breaking: /m.test(notes)
  const isNew = /^- (?!Breaking: |Fixed: )/m.test(notes)
  if (major === 0) return isBreaking ? `0.${minor + 1}.0` : `0.${minor}.${patch + 1}`
  if (isBreaking) return `${major + 1}.0.0`
  return isNew ? `${major}.${minor + 1}.0` : `${major}.${minor}.${patch + 1}`
}

/** The changelog after the release. `date` is like `2026-12-22`. */
export const withRelease = (changelog: string, version: string, date: string): string =>
  changelog.replace(heading, `## Unreleased\n\n## ${version} (${date})\n`)

/** The changes that the changelog lists above the release `version`, such as `0.13`, each as one line. */
export const changesSince = (changelog: string, version: string): ReadonlyArray<string> => {
  const end = changelog.indexOf(`\n## ${version}.`)
  if (end < 0) throw new Error(`CHANGELOG.md has no heading for the release ${version}`)
  return changelog.slice(0, end).replace(/\n +/g, " ").match(/^- .*/gm) ?? []
}

export const isBreak = (change: string): boolean => change.startsWith("- Breaking: ")
