/** The commits of the releases whose tests run against today's source, oldest first. */
export const commits: ReadonlyMap<string, string> = new Map([
  ["0.4", "8d504068"],
  ["0.5", "8e2259ae"],
  ["0.6", "384ad4f6"],
  ["0.7", "ba76eb20"],
  ["0.8", "906a403c"],
  ["0.9", "7d13fa79"],
  ["0.10", "fcf6233d"],
  ["0.11", "8ea99af8"],
  ["0.12", "644d2310"],
  ["0.13", "7633188e"]
])
