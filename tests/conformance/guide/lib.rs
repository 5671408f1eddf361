//! The project in which the guide's test runs.
