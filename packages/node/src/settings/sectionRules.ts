/** Checks the rules between the values of a configuration section. */
import { ConfigProblems, keyName } from "@reefkv/server"
import { Effect } from "effect"

/**
 * Fails with the problems that `validate` finds in a section. Field names in its messages, such as `leaseMs`, are
 * replaced by the configuration keys that users know, such as `raftstore.lease`.
 */
export const obeyRules = <Section extends object>(
  section: string,
  values: Section,
  validate: (values: Section) => ReadonlyArray<string>
): Effect.Effect<void, ConfigProblems> => {
  const problems = validate(values).map((problem) =>
    problem.replace(/\b[a-z]+[A-Z]\w*/g, (word) => (word in values ? keyName(section, word) : word))
  )
  return problems.length === 0 ? Effect.void : Effect.fail(new ConfigProblems({ problems }))
}
