export default {
  test: {
    testTimeout: 60_000,
    hookTimeout: 60_000,
    projects: [
      { extends: true, test: { name: "node", include: ["*.vitest.mjs"] } },
      { extends: true, test: { name: "jsdom", include: ["runners.vitest.mjs"], environment: "jsdom" } }
    ]
  }
}
