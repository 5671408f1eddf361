/**
 * The rule for flags and variables that are given but empty: they are refused, because they usually come from an unset
 * shell variable. With `--peers ""`, for example, each node would create its own cluster. A file may have empty
 * values, because the example files list every default.
 */

/** The keys whose empty value is the documented way to turn something off. */
const offIfEmpty: ReadonlySet<string> = new Set(["schedule.isolation-level", "server.status-addr", "tracing.endpoint"])

/** `name` is the name of a key or a flag, without dashes in front. */
export const isRefusedAsEmpty = (name: string, text: string): boolean => text === "" && !offIfEmpty.has(name)

export const emptyProblem = (subject: string): string => `${subject} is empty. Give a value, or leave it out`
