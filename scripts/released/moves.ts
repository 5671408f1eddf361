/** Finds today's path of a release's test files with git's detection of renames, so no table has to be maintained. */
import { root } from "../tiers.ts"

/** Maps a path from the root of a release to today's path. A file that git cannot follow keeps its path. */
export type PathToday = (file: string) => string

/** Compares the commit with the working tree. Git ignores a new file until it has been added. */
export const movesSince = async (commit: string, repository: string = root): Promise<PathToday> => {
  const flags = ["--find-renames", "-l0", "--diff-filter=R", "--name-status", "-z"]
  const paths = ["packages/*/test/*.ts", "examples/test/*.ts"]
  const output = await Bun.$`git diff ${flags} ${commit} -- ${paths}`.cwd(repository).text()
  const moves = new Map(Array.from(output.matchAll(/R\d+\0([^\0]+)\0([^\0]+)\0/g), ([, from, to]) => [from, to]))
  return (file) => moves.get(file) ?? file
}
