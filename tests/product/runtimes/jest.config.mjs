const project = (displayName, more) => ({ displayName, testMatch: ["<rootDir>/*.jest.cjs"], ...more })

export default {
  testTimeout: 60_000,
  projects: [
    project("node", { testEnvironment: "node" }),
    project("jsdom", { testEnvironment: "jsdom" }),
    project("timers faked before the import", { testEnvironment: "node", fakeTimers: { enableGlobally: true } })
  ]
}
