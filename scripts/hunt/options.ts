/** The command line of the hunt. */
import { resolve } from "node:path"
import { parseArgs } from "node:util"
import type { Job } from "./Job.ts"
import { defaultRecordFolder } from "./record.ts"

export const usage = `usage: bun run hunt [options] [JOB...]

Runs each job once: failed jobs first, then those that have waited longest. JOB is a name, or a part of several names.

  --minutes N     ends after about N minutes; the next hunt continues (default: no limit)
  --seed N        the seed of all jobs (default: a new one, but a failed or cut off job keeps its seed)
  --jobs N        how many jobs run at a time (default 1)
  --list          runs nothing, and prints the jobs in the order of their turns, with their last results
  --record DIR    the folder for results and logs (default ${defaultRecordFolder()})

Exit code: 0 no job has failed, 1 a job has failed, 2 invalid options or an error of the hunt, 130 interrupted.`

export interface Options {
  readonly isHelp: boolean
  readonly isList: boolean
  readonly limitSeconds: number
  readonly seed: number | undefined
  readonly jobsAtOnce: number
  readonly recordFolder: string
  readonly words: ReadonlyArray<string>
}

const integerOf = (flag: string, text: string): number => {
  if (/^\d{1,9}$/.test(text) && Number(text) > 0) return Number(text)
  throw new RangeError(`${flag} must be an integer from 1 to 999999999, got ${JSON.stringify(text)}`)
}

export const parseOptions = (args: ReadonlyArray<string>): Options => {
  const [text, flag] = [{ type: "string" }, { type: "boolean", default: false }] as const
  const { positionals, values } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: { help: flag, jobs: text, list: flag, minutes: text, record: text, seed: text }
  })
  const minutes = Number(values.minutes ?? Number.POSITIVE_INFINITY)
  if (!(minutes > 0)) throw new RangeError(`--minutes must be a positive number, got ${JSON.stringify(values.minutes)}`)
  if (values.record === "") throw new RangeError("--record must name a folder")
  return {
    isHelp: values.help,
    isList: values.list,
    limitSeconds: minutes * 60,
    seed: values.seed === undefined ? undefined : integerOf("--seed", values.seed),
    jobsAtOnce: integerOf("--jobs", values.jobs ?? "1"),
    recordFolder: resolve(values.record ?? defaultRecordFolder()),
    words: positionals
  }
}

/** All jobs if there is no word. A whole name chooses only its job, although it may be a part of other names. */
export const chosenJobs = (jobs: ReadonlyArray<Job>, words: ReadonlyArray<string>): ReadonlyArray<Job> => {
  const jobsOf = (word: string): ReadonlyArray<Job> => {
    const part = word.replace(/^\.\//, "")
    const named = jobs.filter(({ name }) => name === part)
    const found = named.length > 0 ? named : jobs.filter(({ name }) => name.includes(part))
    if (found.length === 0) throw new RangeError(`no job has ${JSON.stringify(word)} in its name; --list prints all`)
    return found
  }
  return words.length === 0 ? jobs : [...new Set(words.flatMap(jobsOf))]
}
